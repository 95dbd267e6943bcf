// Places where YAML would drop or alter what somebody has typed as `name: value`. Each function
// returns the error, which never quotes the file. `source` is the file's text from the start of a
// node to the end of the file. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace stele::text {

using Pitfall = std::optional<std::string_view>;

// `tag` and `value` are the parser's. `in_flow`: the scalar is inside brackets or braces.
Pitfall PitfallOfScalar(std::string_view source, const std::string& tag, const std::string& value,
                        bool in_flow);

// For a key without a value. `source` starts at the key.
Pitfall PitfallOfMissingValue(std::string_view source, const std::string& key);

}  // namespace stele::text
