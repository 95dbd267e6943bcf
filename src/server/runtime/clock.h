// The door to time. Monotonic: never falls, and goes on while the machine sleeps (CLOCK_BOOTTIME),
// because leases promise wall time to people.
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace stele::server {

class Clock {
 public:
  virtual ~Clock() = default;
  // Time since an arbitrary start, the same for the life of the process. Any thread.
  virtual absl::Duration Now() const = 0;
  // The time of day, which may jump. Only for what people read.
  virtual std::int64_t UnixMilliseconds() const { return absl::ToInt64Milliseconds(Now()); }
};

class BootTimeClock final : public Clock {
 public:
  absl::Duration Now() const override;
  std::int64_t UnixMilliseconds() const override;
};

}  // namespace stele::server
