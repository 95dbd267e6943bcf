#include "src/fleet/compose/shell_words.h"

#include <string>

namespace stele::fleet::compose {

absl::StatusOr<ShellWords> SplitShellWords(std::string_view line) {
  const auto is_one_of = [](char c, std::string_view set) {
    return set.find(c) != std::string_view::npos;
  };
  ShellWords result;
  bool in_word = false;
  const auto word = [&]() -> std::string& {
    if (!in_word) result.words.emplace_back();
    in_word = true;
    return result.words.back();
  };
  char quote = '\0';
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    const bool escapes = c == '\\' && i + 1 < line.size() &&
                         (quote == '\0' || (quote == '"' && is_one_of(line[i + 1], "\"\\$`\n")));
    if (escapes) {
      if (line[++i] != '\n') word() += line[i];
    } else if (quote != '\0') {
      if (c == quote) {
        quote = '\0';
      } else {
        word() += c;
      }
    } else if (is_one_of(c, "'\"")) {
      quote = c;
      word();
    } else if (is_one_of(c, " \t\n")) {
      in_word = false;
    } else {
      if (is_one_of(c, ";&|<>")) result.has_operator = true;
      word() += c;
    }
  }
  if (quote == '\0') return result;
  return absl::InvalidArgumentError("a quote is not closed; close it, or write a list of words");
}

}  // namespace stele::fleet::compose
