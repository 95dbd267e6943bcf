// Large values that an encoded response refers to instead of containing them. Fresh memory for a
// copy of a large list costs more than reading and encrypting it.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

namespace stele::storage {

struct Splices {
  struct Value {
    std::size_t offset = 0;  // where it belongs in the response's own bytes
    std::string_view bytes;
  };

  // The whole response in order. `own` is what was encoded beside these splices.
  std::vector<std::string_view> Pieces(std::string_view own) const {
    std::vector<std::string_view> pieces;
    pieces.reserve(2 * values.size() + 1);
    std::size_t offset = 0;
    for (const Value& value : values) {
      pieces.push_back(own.substr(offset, value.offset - offset));
      pieces.push_back(value.bytes);
      offset = value.offset;
    }
    pieces.push_back(own.substr(offset));
    return pieces;
  }

  std::vector<Value> values;                        // by offset
  std::size_t bytes = 0;                            // of all values
  std::vector<std::shared_ptr<const void>> owners;  // keep the values valid
};

}  // namespace stele::storage
