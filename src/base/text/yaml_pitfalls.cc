#include "src/base/text/yaml_pitfalls.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/base/text/printable.h"

namespace stele::text {
namespace {

constexpr char kUnsupportedTag[] =
    "this YAML tag is not supported; put a value that starts with ! in quotes";

std::string_view SkipAny(std::string_view text, std::string_view characters) {
  return text.substr(std::min(text.size(), text.find_first_not_of(characters)));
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

std::optional<Pitfall> PitfallOfPlainScalar(std::string_view source, const std::string& value,
                                            bool in_flow) {
  if (value.find(":\xc2\xa0") != std::string::npos) {
    return Pitfall{false, Quoted(value) +
                              " is read as one text, because its colon is followed by a no-break "
                              "space; use a plain space, or quotes"};
  }
  if (!source.starts_with(value)) {
    return Pitfall{false, "several lines are joined into " + Quoted(value) +
                              "; check the indentation and commas, or use quotes or a | block"};
  }
  if (in_flow && value.find('"') != std::string::npos) {
    return Pitfall{false, Quoted(value) + " is read as one text; check for a missing comma"};
  }
  if (StartsWithHashWord(SkipAny(source.substr(value.size()), " \t"))) {
    return Pitfall{false, "# starts a comment, so the value is " + Quoted(value) +
                              "; put the value in quotes, or a space behind the #"};
  }
  return std::nullopt;
}

}  // namespace

std::string_view SkipProperties(std::string_view source) {
  while (source.starts_with('&') || source.starts_with('!')) {
    source.remove_prefix(std::min(source.size(), source.find_first_of(" \t\n")));
    source = SkipAny(source, " \t");
  }
  return source;
}

std::optional<Pitfall> PitfallOfScalar(std::string_view source, const std::string& tag,
                                       const std::string& value, bool in_flow) {
  const std::string_view body = SkipAny(SkipProperties(source), " \t\n");
  const std::string_view properties = source.substr(0, source.size() - body.size());
  // The parser also gives the tag "!" to every quoted scalar.
  if ((tag == "!" && properties.find('!') != std::string_view::npos) ||
      (tag.starts_with("tag:yaml.org,2002:") && !IsUnderstood(tag))) {
    return Pitfall{true, kUnsupportedTag};
  }
  if (tag == "?") return PitfallOfPlainScalar(body, value, in_flow);
  if (value.empty() && (body.starts_with('|') || body.starts_with('>'))) {
    return Pitfall{false, std::string(1, body[0]) +
                              " starts a block, and the block is empty; put the value in quotes"};
  }
  return std::nullopt;
}

std::optional<Pitfall> PitfallOfMissingValue(std::string_view source, const std::string& key) {
  if (source.starts_with('*')) return std::nullopt;
  std::string_view rest = SkipAny(SkipKey(SkipProperties(source), key), " \t\n");
  if (!rest.starts_with(':')) {
    return Pitfall{true, Quoted(key) +
                             " has no value; write `name: value`, with a space behind "
                             "the colon, and put a value with a comma in quotes"};
  }
  rest = SkipAny(rest.substr(1), " \t");
  if (rest.starts_with('!')) return Pitfall{true, kUnsupportedTag};
  if (!rest.starts_with('#')) return std::nullopt;
  return Pitfall{StartsWithHashWord(rest),
                 "# starts a comment, so " + Quoted(key) +
                     " has no value; put the value in quotes, or write \"\" for an empty one"};
}

Pitfall PitfallOfUnusedAnchor(const std::string& value) {
  return {value.empty(), "& starts an anchor, so the value is " + Quoted(value) +
                             "; put a value that starts with & in quotes"};
}

std::string WithoutValues(const std::string& messages, const std::string& mask) {
  constexpr auto kSurroundings = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"so the value is \"", "\"; put "},
      {"are joined into \"", "\"; check "},
      {": \"", "\" is read as one text"},
      {": \"", "\" has no value; write"},
      {": \"", "\" is not base64"},
  });
  std::vector<std::string> lines = absl::StrSplit(messages, '\n');
  for (std::string& line : lines) {
    for (const auto& [before, after] : kSurroundings) {
      const size_t start = line.find(before);
      const size_t end = line.rfind(after);
      if (start == std::string::npos || end == std::string::npos) continue;
      if (const size_t at = start + before.size(); at < end) line.replace(at, end - at, mask);
    }
  }
  return absl::StrJoin(lines, "\n");
}

}  // namespace stele::text
