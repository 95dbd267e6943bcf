// What the agent needs from its host, apart from the store and the container engine.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/command/system/uptime.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

// The present during one step of the agent, and when the next step is due.
struct Tick {
  absl::Time wall;
  Uptime uptime;
  Uptime next = kNever;

  // Whether `time` has come. If not, there will be a step then.
  bool Reached(Uptime time) {
    if (uptime >= time) return true;
    next = std::min(next, time);
    return false;
  }
  bool Reached(absl::Time time) { return Reached(uptime + (time - wall)); }
};

class Machine {
 public:
  virtual ~Machine() = default;

  virtual Tick Now() = 0;

  // The container of an exclusive instance ends by itself at its deadline (see fence/protocol.h).
  virtual absl::Status SetDeadline(const std::string& instance, Uptime deadline) = 0;
  virtual void RemoveDeadline(const std::string& instance) = 0;

  // For an agent that starts while the store is away.
  virtual void SaveAssignments(const std::vector<Assignment>& assignments) = 0;
  virtual std::vector<Assignment> LoadAssignments() = 0;
  virtual SavedMark LoadMark() = 0;

  // Notes that the agent has stopped a container for a transfer, so that the next agent does not
  // take its exit for the end of the program.
  virtual void SetInterrupted(const std::string& instance, bool is_interrupted) = 0;
  virtual bool WasInterrupted(const std::string& instance) = 0;

  virtual void Info(const std::string& message) = 0;
  virtual void Warn(const std::string& message) = 0;
};

}  // namespace stele::fleet
