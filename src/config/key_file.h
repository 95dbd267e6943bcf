// The files of `stele export` and `stele apply` (docs/history.md has the format). Pure.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace stele::config {

struct KeyFile {
  std::string prefix;
  std::map<std::string, std::string> values;  // by whole key, which starts with the prefix

  friend bool operator==(const KeyFile&, const KeyFile&) = default;
};

// `text` is YAML or JSON in UTF-8. Errors name `file` and, for YAML, the line.
absl::StatusOr<KeyFile> ParseKeyFile(const std::string& text, const std::string& file);

// ParseKeyFile reads both back exactly, whatever the bytes are.
std::string KeyFileYaml(const KeyFile& keys);
std::string KeyFileJson(const KeyFile& keys);

}  // namespace stele::config
