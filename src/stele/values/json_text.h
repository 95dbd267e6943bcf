// JSON objects and arrays. Numbers, repeated names and the order of names stay as they are. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "src/stele/values/tree.h"

namespace stele::values {

// None for anything but an object or an array.
std::optional<Tree> ParseJson(std::string_view text);

// One field on each line.
Lines JsonLines(const Tree& tree);

// Bytes that are not UTF-8 are replaced.
std::string JsonString(const std::string& text);

// What an editor shows: JSON on one line is indented, and any other value stays as it is.
std::string ForEditing(const std::string& value);

// What to store for the text that an editor has saved. If `original` is JSON, the text must be JSON
// too, or else InvalidArgument names the line. If ForEditing has indented it, the result is on one
// line again, with the original's spacing.
absl::Status AfterEditing(const std::string& original, std::string* edited);

}  // namespace stele::values
