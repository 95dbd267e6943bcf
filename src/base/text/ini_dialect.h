// How programs differ in reading INI files. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace stele::text {

inline constexpr char kIniDialectNames[] = "mysql, php, samba, systemd, git, python or dotnet";

struct IniDialect {
  std::string_view name;
  // What the program makes of the text behind the separator. None: it cannot be read.
  std::optional<std::string> (*value_of)(const std::string& typed);
  const char* value_error = "a quote is not closed, or is in the middle of the value";

  std::string_view separators = "=";
  bool has_colons_in_names = false;
  // The value of a name that stands alone. None: the program has no such options.
  std::optional<std::string_view> bare_value = std::nullopt;

  std::string_view line_comments = ";#";  // at the start of a line
  std::string_view end_comments = {};     // anywhere outside `quotes`
  std::string_view quotes = {};

  // What replaces a final backslash and its line end. None: the backslash continues no line.
  std::optional<std::string_view> joint = std::nullopt;
  bool skips_comments_when_joining = false;
  bool continues_indented_lines = false;

  // The names that collect all their values: patterns of fnmatch in lower case and with `-` for
  // `_`, separated by spaces. Any other repeated name takes its last value, or is an error.
  std::string_view list_names = {};
  bool takes_last_value = false;

  // Plain INI has only the lines that all dialects read alike.
  bool is_plain() const { return name == "ini"; }
};

// Takes "ini" or one of kIniDialectNames. Null for any other name.
const IniDialect* IniDialectNamed(std::string_view name);

}  // namespace stele::text
