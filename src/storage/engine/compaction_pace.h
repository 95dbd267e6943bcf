// How much compactions yield to requests (docs/internals/store.md). Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"

namespace stele::storage {

// Chooses a slowdown from 1, which is full speed, to kSlowdownMax.
class CompactionPace {
 public:
  static constexpr int kSlowdownMax = 4;

  // To be called once a second, with the longest that the WAL and apply took in it.
  int Next(absl::Duration latency) {
    // A latency that lasts becomes the usual one, because yielding evidently does not help.
    const bool is_slow = latency > std::max(kHarmless, 2 * usual_);
    usual_ += (std::min(latency, 4 * std::max(usual_, kHarmless)) - usual_) / kUsualSeconds;
    calm_seconds_ = is_slow ? 0 : (calm_seconds_ + 1) % kCalmSeconds;
    if (is_slow) {
      slowdown_ = std::min(slowdown_ + 2, kSlowdownMax);
    } else if (calm_seconds_ == 0) {
      slowdown_ = std::max(slowdown_ - 1, 1);
    }
    return slowdown_;
  }

 private:
  static constexpr absl::Duration kHarmless = absl::Milliseconds(16);
  static constexpr int kUsualSeconds = 120;
  static constexpr int kCalmSeconds = 3;

  absl::Duration usual_;
  int calm_seconds_ = 0;
  int slowdown_ = 1;
};

// The bytes a second that the engine's compactions may write. Flushed data is rewritten several
// times, and writes would stall if compactions fell behind with that.
inline std::int64_t CompactionRate(std::int64_t full_rate, int slowdown, std::int64_t flush_rate) {
  constexpr int kRewrites = 4;
  return std::clamp(kRewrites * flush_rate, full_rate / slowdown / slowdown, full_rate);
}

}  // namespace stele::storage
