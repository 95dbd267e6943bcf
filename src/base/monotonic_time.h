// The time for deadlines, rate limits and durations in code that works with absl::Time.
#pragma once

#include <chrono>

#include "absl/time/time.h"

namespace stele::server {

// A step of the wall clock does not move it. Its epoch is arbitrary, so compare the result only
// with other results of this function, never with absl::Now().
inline absl::Time MonotonicNow() {
  return absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace stele::server
