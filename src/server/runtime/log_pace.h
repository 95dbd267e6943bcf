// For lines of the log that strangers can cause: some are written at once and a few a second after
// that, the others are counted, so that nobody fills the disk by failing.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/time.h"

namespace stele::server {

class LogPace {
 public:
  static constexpr int kAtOnce = 100;
  static constexpr int kPerSecond = 10;

  explicit LogPace(int at_once = kAtOnce, absl::Duration interval = absl::Seconds(1) / kPerSecond)
      : interval_(interval), ahead_max_(at_once * interval) {}

  // Nullopt: the line is not to be written. Else how many were not since the last one that was.
  std::optional<std::uint64_t> Admit(absl::Time now) {
    const std::lock_guard lock(mutex_);
    const absl::Time next = std::max(paid_until_, now) + interval_;
    if (next - now > ahead_max_) {
      ++left_out_;
      return std::nullopt;
    }
    paid_until_ = next;
    return std::exchange(left_out_, 0);
  }

 private:
  const absl::Duration interval_;   // between lines once those at once are written
  const absl::Duration ahead_max_;  // how far lines may be ahead of their time
  std::mutex mutex_;                // guards all below
  absl::Time paid_until_ = absl::InfinitePast();
  std::uint64_t left_out_ = 0;
};

}  // namespace stele::server
