#include "src/base/text/properties_file.h"

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>

namespace stele::text {
namespace {

std::string_view WithoutIndent(std::string_view text) {
  return text.substr(std::min(text.size(), text.find_first_not_of(" \t\f")));
}

std::string_view TakePropertyLine(std::string_view& rest) {
  const std::string_view line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(std::min(rest.size(), line.size() + 1));
  return WithoutIndent(line);
}

// Whether it ends in an odd number of backslashes.
bool IsContinued(std::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

// Takes the text up to the first of `stops` that is not escaped.
std::string TakeUnescaped(std::string_view& rest, std::string_view stops, const Location& where,
                          Report& report) {
  constexpr std::size_t kUnicodeEscapeBytes = 6;
  constexpr std::string_view kLetters = "tnrf";
  constexpr std::string_view kControls = "\t\n\r\f";
  std::string text;
  while (!rest.empty() && stops.find(rest[0]) == std::string_view::npos) {
    std::size_t size = 0;
    while (rest.substr(size).starts_with("\\u")) {
      size = std::min(rest.size(), size + kUnicodeEscapeBytes);
    }
    if (size > 0) {
      // JSON has the same escapes, with the same surrogate pairs.
      const auto decoded = nlohmann::json::parse('"' + std::string(rest.substr(0, size)) + '"',
                                                 nullptr, /*allow_exceptions=*/false);
      if (decoded.is_string()) {
        text += decoded.get<std::string>();
      } else {
        report.Error(
            where,
            R"(\u needs the four hexadecimal digits of a character; write a backslash as \\)");
      }
    } else if (rest[0] == '\\' && rest.size() > 1) {
      const std::size_t letter = kLetters.find(rest[1]);
      text += letter == std::string_view::npos ? rest[1] : kControls[letter];
      size = 2;
    } else {
      text += rest[0];
      size = 1;
    }
    rest.remove_prefix(size);
  }
  return text;
}

void AddProperty(std::string_view rest, const Location& where, StringMap& values, Report& report) {
  const std::string name = TakeUnescaped(rest, "=: \t\f", where, report);
  rest = WithoutIndent(rest);
  // Java would take any stray line for a name, and names are printed.
  if (name.empty() || !(rest.starts_with('=') || rest.starts_with(':'))) {
    return report.Error(where, "expected `name=value`, or a comment that starts with #");
  }
  rest = WithoutIndent(rest.substr(1));
  if ((rest.ends_with(' ') || rest.ends_with('\t')) &&
      !IsContinued(rest.substr(0, rest.size() - 1))) {
    report.Error(where,
                 R"(Java keeps the spaces at the end of the line; remove them, or write \u0020)");
  }
  values[name] = TakeUnescaped(rest, "", where, report);
}

}  // namespace

StringMap ParseProperties(std::string_view content, const std::string& file, Report& report) {
  StringMap values;
  for (int number = 1; !content.empty(); ++number) {
    const Location where = {file, number};
    std::string_view line = TakePropertyLine(content);
    if (const std::string_view mark = line.substr(0, line.find_last_not_of(" \t") + 1);
        mark == "#---" || mark == "!---") {
      report.Error(where,
                   "Spring begins another document here; use one file for each profile, or remove "
                   "this line");
    }
    if (line.starts_with('#') || line.starts_with('!')) continue;
    std::string whole;
    for (; IsContinued(line); line = TakePropertyLine(content), ++number) {
      whole += line.substr(0, line.size() - 1);
    }
    whole += line;
    if (!whole.empty()) AddProperty(whole, where, values, report);
  }
  return values;
}

}  // namespace stele::text
