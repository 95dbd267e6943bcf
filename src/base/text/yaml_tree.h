// A YAML text as a tree in which aliases, merge keys and variables are resolved. Scalars stay text,
// so `no` and `010` are not reinterpreted.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/text/report.h"

namespace stele::text {

struct Node {
  enum class Kind : uint8_t { kNull, kScalar, kList, kMap };

  Kind kind = Kind::kNull;
  int line = 0;          // of the key, if it has one
  std::string key = {};  // in its parent, if that is a map
  std::string text = {};
  std::vector<Node> children = {};
  // For callers that merge files. `!reset` is a null that overrides.
  bool overrides = false;
  uint16_t source = 0;
  bool is_plain = false;  // a scalar without quotes and without a tag
};

// Replaces the variables in a value that stands in this line.
using Expansion = std::function<std::string(const std::string& value, int line)>;

// The tags !override and !reset are allowed.
// The documents that are not empty. None after an error that leaves no tree to examine.
std::optional<std::vector<Node>> ParseYaml(const std::string& text, const std::string& file,
                                           const Expansion& expand, Report& report);
// The same without variables. A !!binary scalar is decoded, and the pitfalls of yaml_pitfalls.h are
// errors.
std::optional<std::vector<Node>> ParseLiteralYaml(const std::string& text, const std::string& file,
                                                  Report& report);

// For the files of other programs, which have their own rules: only aliases are resolved. A map
// keeps `<<` and repeated keys where they stand, and no tag or value is refused. With
// `is_first_only`, it does not read beyond the first document.
absl::StatusOr<std::vector<Node>> ParseYamlAsWritten(const std::string& text,
                                                     const std::string& file,
                                                     bool is_first_only = false);

// About the memory that the tree takes.
size_t TreeBytes(const Node& node);

}  // namespace stele::text
