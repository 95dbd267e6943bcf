// How programs differ in reading INI files, and which program a file is for. Pure.
#pragma once

#include <optional>

#include "absl/strings/string_view.h"

namespace stele::text {

struct IniDialect {
  absl::string_view program;  // for messages
  // Patterns of fnmatch, separated by `|`: for the path, and for `section/line`.
  absl::string_view paths;
  absl::string_view lines;
  // What replaces a final backslash and its line end. None: the backslash continues no line.
  std::optional<absl::string_view> joint = std::nullopt;
  // The value of an option without `=`. None: the program has no such options.
  std::optional<absl::string_view> bare_value = std::nullopt;
  // Characters that the program interprets anywhere in a value.
  absl::string_view syntax = {};
  bool skips_comments_when_joining = false;
  bool collapses_blanks = false;
  bool has_colons_in_names = false;
};

// Null if neither the path nor a typical line tells. In all these dialects only `=` ends a name,
// and indentation means nothing.
const IniDialect* IniDialectOf(absl::string_view text, absl::string_view path);

}  // namespace stele::text
