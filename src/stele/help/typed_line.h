// A command line up to the cursor, and what kind of word belongs there. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace stele::completion {

struct TypedLine {
  std::vector<std::string> words;  // before the current one, without the program's name
  std::string current;
  char open_quote = '\0';
};

// Takes quotes and backslashes as a shell does, and expands nothing.
TypedLine SplitLine(std::string_view line);

// `text` as it must be typed at the end of such a line.
std::string Escaped(std::string_view text, char open_quote);

enum class Kind : std::uint8_t {
  kNothing,
  kFile,
  kKey,
  kUser,
  kRole,
  kService,
  kRollout,
  kJob,
  kFormat,
  kPermission,
};

Kind KindOfFlag(std::string_view name);

// `usage` is the command's `arguments`, such as "<user> <role>".
Kind KindOfArgument(std::string_view command, std::string_view usage, std::size_t index);

}  // namespace stele::completion
