// A bounded part of a sorted list of keys.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace stele::storage {

struct KeyPage {
  static constexpr std::size_t kBytes = std::size_t{128} << 10U;  // of a usual page

  std::vector<std::string> keys;    // sorted; may be empty although more pages follow
  std::optional<std::string> next;  // where the next page begins; none after the last page
};

}  // namespace stele::storage
