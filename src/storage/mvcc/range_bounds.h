// How much a read may take, if not any amount. Every reader of keys and values counts against it as
// it goes, and stops with kCancelled when it is used up.
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>

#include "absl/status/status.h"

namespace stele::storage {

struct RangeBounds {
  static constexpr std::size_t kAny = std::numeric_limits<std::size_t>::max();
  // The memory for a selected key, besides its bytes.
  static constexpr std::size_t kKeyBytes = 128;

  std::size_t keys_max = kAny;   // looked at, in each range
  std::size_t bytes_max = kAny;  // of memory, for all ranges

  // False if nothing was left. So a read exceeds the bound by at most one key or value.
  [[nodiscard]] bool Take(std::size_t bytes) {
    if (bytes_max == 0) return false;
    bytes_max -= std::min(bytes_max, bytes);
    return true;
  }
};

inline absl::Status BeyondBoundsError() { return absl::CancelledError("a large answer"); }

}  // namespace stele::storage
