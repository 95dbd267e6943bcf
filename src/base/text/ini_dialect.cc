#include "src/base/text/ini_dialect.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"

namespace stele::text {
namespace {

using IniValue = std::optional<std::string>;

// Without one of `quotes` at both ends.
std::string Unwrapped(const std::string& text, std::string_view quotes) {
  const bool is_wrapped = text.size() > 1 && quotes.contains(text[0]) && text.back() == text[0];
  return is_wrapped ? text.substr(1, text.size() - 2) : text;
}

// The number of double quotes that no backslash escapes.
std::ptrdiff_t CountBareQuotes(const std::string& text) {
  return std::ranges::count(absl::StrReplaceAll(text, {{R"(\\)", ""}, {R"(\")", ""}}), '"');
}

IniValue TypedValue(const std::string& typed) { return typed; }

IniValue PlainValue(const std::string& typed) {
  const bool is_plain = typed.find_first_of(";#\"\\\t") == std::string::npos &&
                        !typed.starts_with('\'') && !typed.contains("  ");
  return is_plain ? IniValue(typed) : std::nullopt;
}

IniValue MysqlValue(const std::string& typed) {
  return absl::StrReplaceAll(Unwrapped(typed, "\"'"), {{R"(\n)", "\n"},
                                                       {R"(\t)", "\t"},
                                                       {R"(\r)", "\r"},
                                                       {R"(\b)", "\b"},
                                                       {R"(\s)", " "},
                                                       {R"(\")", "\""},
                                                       {R"(\')", "'"},
                                                       {R"(\\)", "\\"}});
}

// Constants and expressions stay as typed, because only PHP knows their values.
IniValue PhpValue(const std::string& typed) {
  const std::string inner = Unwrapped(typed, "\"'");
  if (inner == typed) return typed.find_first_of("\"'") == std::string::npos ? inner : IniValue();
  if (typed[0] == '\'') return inner.contains('\'') ? IniValue() : inner;
  if (CountBareQuotes(inner) != 0) return std::nullopt;
  return absl::StrReplaceAll(inner, {{R"(\")", "\""}, {R"(\$)", "$"}, {R"(\\)", "\\"}});
}

IniValue SambaValue(const std::string& typed) {
  std::string value = typed;
  absl::RemoveExtraAsciiWhitespace(&value);
  return value;
}

IniValue GitValue(const std::string& typed) {
  if (CountBareQuotes(typed) % 2 != 0) return std::nullopt;
  return absl::StrReplaceAll(typed, {{"\"", ""},
                                     {R"(\n)", "\n"},
                                     {R"(\t)", "\t"},
                                     {R"(\b)", "\b"},
                                     {R"(\")", "\""},
                                     {R"(\\)", "\\"}});
}

IniValue DotnetValue(const std::string& typed) { return Unwrapped(typed, "\""); }

constexpr std::array kIniDialects = {
    IniDialect{.name = "ini",
               .value_of = PlainValue,
               .value_error = "the value has a quote, a backslash, a ; or #, or a run of spaces"},
    IniDialect{.name = "mysql",
               .value_of = MysqlValue,
               .bare_value = "",
               .end_comments = "#",
               .quotes = "\"'",
               .list_names = "!include* *replicate-*-db *replicate-*-table *binlog-*-db "
                             "*plugin-load-add *ignore-db-dir *ignore-table *ignore-database "
                             "*performance-schema-instrument *optimizer-switch",
               .takes_last_value = true},
    IniDialect{.name = "php",
               .value_of = PhpValue,
               .end_comments = ";",
               .quotes = "\"'",
               .list_names = R"(extension zend-extension include *\[\] *\[disable-*\])",
               .takes_last_value = true},
    IniDialect{.name = "samba",
               .value_of = SambaValue,
               .has_colons_in_names = true,
               .joint = "",
               .list_names = "include copy",
               .takes_last_value = true},
    IniDialect{.name = "systemd",
               .value_of = TypedValue,
               .joint = " ",
               .skips_comments_when_joining = true,
               .list_names =
                   "address after alias also assert* before bind* cachedirectory *capabilit* "
                   "condition* configurationdirectory conflicts deviceallow dns documentation "
                   "domains *environment* exec* *groups ipaddress* listen* *credential* "
                   "logsdirectory ntp on* partof path* *paths propagates* requi* "
                   "restrictaddressfamilies restrictnamespaces runtimedirectory sockets "
                   "statedirectory *status systemcall* temporaryfilesystem upholds vlan want*"},
    IniDialect{.name = "git",
               .value_of = GitValue,
               .bare_value = "true",
               .end_comments = ";#",
               .quotes = "\"",
               .joint = "",
               .list_names = "directory extraheader fetch helper *insteadof merge path push "
                             "pushoption pushurl url"},
    IniDialect{.name = "python",
               .value_of = TypedValue,
               .separators = "=:",
               .continues_indented_lines = true},
    IniDialect{.name = "dotnet",
               .value_of = DotnetValue,
               .has_colons_in_names = true,
               .line_comments = ";#/"},
};

}  // namespace

const IniDialect* IniDialectNamed(std::string_view name) {
  const auto* const found = std::ranges::find(kIniDialects, name, &IniDialect::name);
  return found == kIniDialects.end() ? nullptr : found;
}

}  // namespace stele::text
