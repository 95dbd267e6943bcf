#include "src/server/flags/yaml_text.h"

#include <cmath>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "fmt/format.h"
#include "src/server/flags/go_value.h"

namespace stele::server {
namespace {

// `cr` and `lf` are the two code units in the text's byte order.
std::string Utf16WithLineFeeds(const std::string& text, const std::string& cr,
                               const std::string& lf) {
  std::string result;
  for (std::size_t at = 0; at < text.size(); at += 2) {
    const std::string unit = text.substr(at, 2);
    if (unit != cr) {
      result += unit;
    } else if (text.compare(at + 2, 2, lf) != 0) {
      result += lf;
    }
  }
  return result;
}

}  // namespace

std::string WithUnixLineBreaks(const std::string& text) {
  if (text.starts_with("\xff\xfe")) return Utf16WithLineFeeds(text, {'\r', 0}, {'\n', 0});
  if (text.starts_with("\xfe\xff")) return Utf16WithLineFeeds(text, {0, '\r'}, {0, '\n'});
  return absl::StrReplaceAll(
      text, {{"\r\n", "\n"}, {"\r", "\n"}, {"\xc2\x85", "\n"}, {"\u2028", "\n"}, {"\u2029", "\n"}});
}

std::string YamlBool(const std::string& text) {
  const std::string lower = absl::AsciiStrToLower(text);
  if (lower == "yes" || lower == "on" || lower == "y") return "true";
  if (lower == "no" || lower == "off" || lower == "n") return "false";
  return text;
}

std::optional<std::string> YamlInteger(const std::string& text) {
  const std::string plain = absl::StrReplaceAll(text, {{"_", ""}});
  if (const auto number = ParseGoInt(plain); number.ok()) return std::to_string(*number);
  if (const auto number = ParseGoUint(plain); number.ok()) return std::to_string(*number);
  constexpr double kLargest = 18e18;  // just below 2^64
  double number = 0;
  const bool is_decimal = plain.find_first_not_of("0123456789+-.eE") == std::string::npos;
  if (!is_decimal || !absl::SimpleAtod(plain, &number) || std::abs(number) > kLargest ||
      number != std::trunc(number)) {
    return std::nullopt;
  }
  return fmt::format("{:.0f}", number + 0.0);  // the addition turns -0 into 0
}

}  // namespace stele::server
