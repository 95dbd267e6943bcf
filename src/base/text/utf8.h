// Just enough of Unicode to print a key on a terminal line. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace stele::cli {

struct Rune {
  char32_t code_point = 0;
  size_t length = 1;   // bytes it takes
  bool valid = false;  // false: one byte that is not UTF-8
};

// The character at the start of `text`, which must not be empty.
Rune DecodeRune(std::string_view text);
// Appends the character with this code point.
void AppendUtf8(uint32_t number, std::string& out);

// The length in bytes of the white space that `text` starts with, by Go's unicode.IsSpace.
size_t LeadingSpaceLength(std::string_view text);
// `text` without such white space at either end.
std::string_view TrimSpace(std::string_view text);

// Bytes that are not UTF-8 stay as they are.
std::string Lowercase(std::string_view text);

// Letters, marks, numbers, punctuation, symbols and the ordinary blank.
bool IsPrintable(char32_t code_point);

}  // namespace stele::cli
