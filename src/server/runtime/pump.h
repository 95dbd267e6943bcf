// An active part of the daemon without a thread of its own. In production ThreadRunner calls
// RunOnce whenever the pump is woken or its time has come; a simulator calls it in an order drawn
// from the seed.
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace stele::server {

// What a pump's brief passes may do, which decides whose thread may run them (brief_passes.h).
enum class BriefWork : std::uint8_t { kNone, kNeverBlocks, kReadsStore };

class Pump {
 public:
  virtual ~Pump() = default;
  // Does one bounded batch of work. Returns whether there was any.
  virtual bool RunOnce() = 0;
  // How long the pump may sleep if nobody wakes it.
  virtual absl::Duration IdleTime() { return absl::InfiniteDuration(); }

  virtual BriefWork brief_work() const { return BriefWork::kNone; }
  // Does what takes less time than waking the pump's thread, on the thread that caused it. Returns
  // whether the pump's own thread has to continue.
  virtual bool RunBriefly() { return true; }
};

}  // namespace stele::server
