// A rate limit that allows the burst of one second. Pure.
#pragma once

#include <algorithm>

#include "absl/time/time.h"

namespace stele::server {

class TokenBucket {
 public:
  // 0: no limit.
  void set_rate(double per_second) { per_second_ = per_second; }
  double rate() const { return per_second_; }

  // How long a request must wait. Its cost is paid afterwards, so that one larger than the burst
  // can pass.
  absl::Duration Wait(absl::Duration now) const {
    if (!(per_second_ > 0)) return absl::ZeroDuration();
    return std::max(absl::ZeroDuration(), paid_until_ - now);
  }
  void Take(double cost, absl::Duration now) {
    if (!(per_second_ > 0)) return;
    paid_until_ = std::max(paid_until_, now - absl::Seconds(1)) + absl::Seconds(cost / per_second_);
  }

 private:
  double per_second_ = 0;
  absl::Duration paid_until_ = -absl::InfiniteDuration();
};

}  // namespace stele::server
