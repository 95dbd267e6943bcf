// The words in a name, by which masking knows what a value is. Pure.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace stele::values {

inline bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::contains(words, word);
}

// In lower case and without digits: `dbPassword2` gives "db" and "password".
std::vector<std::string> WordsOf(std::string_view name);

}  // namespace stele::values
