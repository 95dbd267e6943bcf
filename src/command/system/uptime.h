// The time in which checks and steps are scheduled.
#pragma once

#include "absl/time/time.h"

namespace stele {

// A point in time on CLOCK_BOOTTIME, which nobody can set.
using Uptime = absl::Duration;
inline constexpr Uptime kNever = absl::InfiniteDuration();

}  // namespace stele
