#include "src/base/text/yaml_pitfalls.h"

#include <algorithm>
#include <array>

namespace stele::text {
namespace {

constexpr char kUnsupportedTag[] =
    "this YAML tag is not supported; put a value that starts with ! in quotes";
constexpr char kHashWord[] =
    "# starts a comment; put the value in quotes, or a space behind the # of a comment";

std::string_view SkipAny(std::string_view text, std::string_view characters) {
  return text.substr(std::min(text.size(), text.find_first_not_of(characters)));
}

// `source` without the anchor and the tag at its start.
std::string_view SkipProperties(std::string_view source) {
  while (source.starts_with('&') || source.starts_with('!')) {
    source.remove_prefix(std::min(source.size(), source.find_first_of(" \t\n")));
    source = SkipAny(source, " \t");
  }
  return source;
}

// Such as `#ff0000`. People put a space behind the # of a comment.
bool StartsWithHashWord(std::string_view text) {
  return text.size() > 1 && text[0] == '#' && text[1] != ' ' && text[1] != '\t' && text[1] != '\n';
}

// The standard tags that leave a scalar's text as it is, and !!binary, which is decoded.
bool IsUnderstood(std::string_view standard_tag) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"binary", "bool", "float", "int", "merge", "null", "str", "timestamp", "value"});
  return std::ranges::contains(kNames, standard_tag.substr(standard_tag.rfind(':') + 1));
}

std::string_view SkipKey(std::string_view source, const std::string& key) {
  if (!source.starts_with('"') && !source.starts_with('\'')) {
    return source.substr(std::min(source.size(), key.size()));
  }
  const char quote = source[0];
  for (size_t at = 1; at < source.size(); ++at) {
    const bool escapes = quote == '"' ? source[at] == '\\' : source.substr(at, 2) == "''";
    if (escapes) {
      ++at;
    } else if (source[at] == quote) {
      return source.substr(at + 1);
    }
  }
  return "";
}

Pitfall PitfallOfPlainScalar(std::string_view source, const std::string& value, bool in_flow) {
  if (value.contains(":\xc2\xa0")) {
    return "a colon is followed by a no-break space; use a plain space, or quotes";
  }
  // YAML's writers fold long text into several lines, but not into lines that look like items.
  const bool is_folded = !source.starts_with(value);
  if (is_folded && (in_flow || value.contains(" - "))) {
    return "several lines are joined into one text; check the indentation and commas, or use "
           "quotes or a | block";
  }
  if (in_flow && value.contains('"')) return "a quote is inside a text; check for a missing comma";
  if (is_folded) return std::nullopt;
  const std::string_view rest = SkipAny(source.substr(value.size()), " \t");
  if (rest.starts_with(':') && value.contains('=')) {
    return "the line is `name = value`, not YAML; add --format toml, env or ini, or put the name "
           "in quotes";
  }
  return StartsWithHashWord(rest) ? Pitfall(kHashWord) : std::nullopt;
}

}  // namespace

Pitfall PitfallOfScalar(std::string_view source, const std::string& tag, const std::string& value,
                        bool in_flow) {
  const std::string_view body = SkipAny(SkipProperties(source), " \t\n");
  const std::string_view properties = source.substr(0, source.size() - body.size());
  // The parser also gives the tag "!" to every quoted scalar.
  if ((tag == "!" && properties.contains('!')) ||
      (tag.starts_with("tag:yaml.org,2002:") && !IsUnderstood(tag))) {
    return kUnsupportedTag;
  }
  if (tag == "?") return PitfallOfPlainScalar(body, value, in_flow);
  if (value.empty() && (body.starts_with('|') || body.starts_with('>'))) {
    return "| and > start a block, and this one is empty; put the value in quotes";
  }
  return std::nullopt;
}

Pitfall PitfallOfMissingValue(std::string_view source, const std::string& key) {
  if (source.starts_with('*')) return std::nullopt;
  std::string_view rest = SkipAny(SkipKey(SkipProperties(source), key), " \t\n");
  if (!rest.starts_with(':')) {
    return "a name has no value; write `name: value`, with a space behind the colon, and put a "
           "value with a comma in quotes";
  }
  rest = SkipAny(rest.substr(1), " \t");
  if (rest.starts_with('!')) return kUnsupportedTag;
  return StartsWithHashWord(rest) ? Pitfall(kHashWord) : std::nullopt;
}

}  // namespace stele::text
