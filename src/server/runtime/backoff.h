// Pauses that double with each failure, up to a limit.
#pragma once

#include <algorithm>
#include <utility>

#include "absl/time/time.h"

namespace stele::server {

class Backoff {
 public:
  Backoff(absl::Duration first, absl::Duration limit)
      : first_(std::min(first, limit)), limit_(limit) {}

  // The pause after one more failure.
  absl::Duration Next() { return std::exchange(next_, std::min(2 * next_, limit_)); }
  void Reset() { next_ = first_; }

 private:
  const absl::Duration first_;
  const absl::Duration limit_;
  absl::Duration next_ = first_;
};

}  // namespace stele::server
