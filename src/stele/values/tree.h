// A structured value, and the lines in which it is shown.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace stele::values {

// Deeper values are shown as plain text or in hex.
inline constexpr std::size_t kNestingMax = 64;

struct Tree {
  // A literal is a number, true, false or null.
  enum class Kind : std::uint8_t { kLiteral, kString, kList, kMap };

  Kind kind = Kind::kMap;
  std::string name = {};  // in its parent, if that is a map
  std::string text = {};  // of a literal or a string
  std::vector<Tree> children = {};
  // What `text` was before it was masked; empty if it is not masked.
  std::string unmasked = {};

  bool is_scalar() const { return kind == Kind::kLiteral || kind == Kind::kString; }
  // Null if there is none.
  Tree* Find(std::string_view child) {
    const auto found = std::ranges::find(children, child, &Tree::name);
    return found == children.end() ? nullptr : &*found;
  }
};

struct Line {
  std::string shown;  // with its line feed, if it has one
  // Equal for lines that mean the same. It has what a mask hides, so it must not be shown.
  std::string compared;
};
using Lines = std::vector<Line>;

}  // namespace stele::values
