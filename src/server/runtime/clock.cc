#include "src/server/runtime/clock.h"

#include <ctime>

#include "src/raft/check.h"

namespace stele::server {

absl::Duration BootTimeClock::Now() const {
  timespec now{};
  STELE_CHECK(clock_gettime(CLOCK_BOOTTIME, &now) == 0);
  return absl::DurationFromTimespec(now);
}

std::int64_t BootTimeClock::UnixMilliseconds() const {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  return std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

}  // namespace stele::server
