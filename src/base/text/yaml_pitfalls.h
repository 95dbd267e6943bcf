// Places where YAML's result differs from what somebody who types `name: value` expects. `source`
// is the file's text from the start of a node to the end of the file. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace stele::text {

struct Pitfall {
  bool is_error = false;  // false: the author may well have meant it
  std::string message;
};

// `source` without the anchor and the tag at its start.
std::string_view SkipProperties(std::string_view source);

// `tag` and `value` are the parser's. `in_flow`: the scalar is inside brackets or braces.
std::optional<Pitfall> PitfallOfScalar(std::string_view source, const std::string& tag,
                                       const std::string& value, bool in_flow);

// For a key without a value. `source` starts at the key.
std::optional<Pitfall> PitfallOfMissingValue(std::string_view source, const std::string& key);

// For an anchor to which no alias refers, on a scalar with this value.
Pitfall PitfallOfUnusedAnchor(const std::string& value);

// The lines of a report with `mask` in place of the values that they quote. It covers all values,
// because in a mistyped line it is not known which name a text belongs to.
std::string WithoutValues(const std::string& messages, const std::string& mask);

}  // namespace stele::text
