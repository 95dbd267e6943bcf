// Writes key files.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "src/base/text/utf8.h"
#include "src/base/text/yaml_input.h"
#include "src/stele/config/diff_text.h"
#include "src/stele/config/key_file.h"

namespace stele::history {
namespace {

using OrderedJson = nlohmann::ordered_json;

// Whether the bytes are text. A character that cannot be seen is written as an escape, and JSON and
// YAML share those only up to U+FFFF.
bool IsQuotable(const std::string& bytes) {
  for (std::string_view rest = bytes; !rest.empty();) {
    const cli::Rune rune = cli::DecodeRune(rest);
    const char32_t code = rune.code_point;
    const bool is_control = code < 0xa0 && code != '\n' && code != '\r' && code != '\t';
    if (!rune.valid || ((is_control || code > 0xffff) && !cli::IsPrintable(code))) return false;
    rest.remove_prefix(rune.length);
  }
  return true;
}

// "<<" merges maps in YAML, and a no-break space in a name is refused as a likely mistake.
bool IsTextName(const std::string& name) {
  return IsQuotable(name) && name != "<<" && !absl::StrContains(name, "\xc2\xa0");
}

// JSON's escapes mean the same in YAML.
std::string InQuotes(const std::string& text) {
  const std::string quoted = OrderedJson(text).dump();
  std::string visible;
  for (std::string_view rest = quoted; !rest.empty();) {
    const cli::Rune rune = cli::DecodeRune(rest);
    if (IsPlainText(rest.substr(0, rune.length))) {
      visible += rest.substr(0, rune.length);
    } else {
      absl::StrAppendFormat(&visible, "\\u%04x", static_cast<unsigned>(rune.code_point));
    }
    rest.remove_prefix(rune.length);
  }
  return visible;
}

// Without quotes only if no YAML parser takes it for anything but text.
std::string YamlText(const std::string& text) {
  const auto is_simple = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '/' || c == '.' || c == '_' || c == '-';
  };
  const std::string lower = absl::AsciiStrToLower(text);
  const bool is_plain =
      !text.empty() &&
      (text[0] == '/' || absl::ascii_isalpha(static_cast<unsigned char>(text[0]))) &&
      std::ranges::all_of(text, is_simple) &&
      !absl::StrContains(" y n yes no on off true false null ", absl::StrCat(" ", lower, " "));
  return is_plain ? text : InQuotes(text);
}

// Whether a literal block holds the text exactly, even after an editor has trimmed line ends.
bool FitsBlock(const std::string& text) {
  if (!IsPlainText(text) || !absl::StrContains(text, '\n') || text.ends_with("\n\n")) return false;
  if (absl::ascii_isspace(static_cast<unsigned char>(text[0]))) return false;
  return !absl::StrContains(text, '\t') && !absl::StrContains(text + "\n", " \n");
}

std::string YamlValue(const std::string& bytes) {
  if (!IsQuotable(bytes) || !text::FitsYamlLookahead(bytes)) {
    return absl::StrCat("{base64: \"", absl::Base64Escape(bytes), "\"}");
  }
  if (!FitsBlock(bytes)) return YamlText(bytes);
  const bool ends_line = bytes.ends_with('\n');
  std::string block = ends_line ? "|" : "|-";
  const absl::string_view lines(bytes.data(), bytes.size() - (ends_line ? 1 : 0));
  for (const absl::string_view line : absl::StrSplit(lines, '\n')) {
    absl::StrAppend(&block, line.empty() ? "\n" : "\n    ", line);
  }
  return block;
}

std::string YamlEntry(const std::string& name, const std::string& value) {
  constexpr std::size_t kSimpleKeyBytesMax = 1000;  // YAML allows 1,024 characters
  const bool is_long = name.size() > kSimpleKeyBytesMax;
  return absl::StrCat(is_long ? "  ? " : "  ", name, is_long ? "\n  : " : ": ", YamlValue(value),
                      "\n");
}

std::string JsonValue(const std::string& bytes) {
  return IsQuotable(bytes) ? InQuotes(bytes)
                           : absl::StrCat(R"({"base64": ")", absl::Base64Escape(bytes), "\"}");
}

}  // namespace

std::string KeyFileYaml(const KeyFile& keys) {
  std::string named;
  std::string encoded;
  for (const auto& [key, value] : keys.values) {
    const std::string name = key.substr(keys.prefix.size());
    if (IsTextName(name) && !RepeatsPrefix(keys.prefix, name)) {
      named += YamlEntry(YamlText(name), value);
    } else {
      encoded += YamlEntry(InQuotes(absl::Base64Escape(name)), value);
    }
  }
  return absl::StrCat("prefix: ", YamlValue(keys.prefix),
                      named.empty() ? "\nkeys: {}\n" : "\nkeys:\n", named,
                      encoded.empty() ? "" : "base64_keys:\n", encoded);
}

std::string KeyFileJson(const KeyFile& keys) {
  std::string named;
  std::string encoded;
  for (const auto& [key, value] : keys.values) {
    const std::string name = key.substr(keys.prefix.size());
    const bool is_text = IsTextName(name) && !RepeatsPrefix(keys.prefix, name);
    std::string& section = is_text ? named : encoded;
    absl::StrAppend(&section, section.empty() ? "\n    " : ",\n    ",
                    InQuotes(is_text ? name : absl::Base64Escape(name)), ": ", JsonValue(value));
  }
  return absl::StrCat("{\n  \"prefix\": ", JsonValue(keys.prefix), ",\n  \"keys\": {", named,
                      encoded.empty() ? "" : "\n  },\n  \"base64_keys\": {", encoded, "\n  }\n}\n");
}

}  // namespace stele::history
