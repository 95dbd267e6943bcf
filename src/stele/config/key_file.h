// The files of `stele export` and `stele apply` (docs/formats.md has the format). Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "src/base/text/report.h"
#include "src/base/text/yaml_tree.h"

namespace stele::history {

struct KeyFile {
  std::string prefix;
  std::map<std::string, std::string> values;  // by whole key, which starts with the prefix

  friend bool operator==(const KeyFile&, const KeyFile&) = default;
};

// `document` is the YAML or JSON of `file`.
KeyFile KeyFileOf(const text::Node& document, const std::string& file, text::Report& report);

// Whether the name is a whole key that was put under `keys:`, as /c/a under the prefix /c/.
inline bool RepeatsPrefix(const std::string& prefix, const std::string& name) {
  return prefix.starts_with('/') && name.starts_with(prefix);
}

// Each key holds a copy of the prefix, so a small file with a long prefix could fill the memory.
inline bool RepeatsPrefixTooOften(const KeyFile& keys) {
  return keys.prefix.size() * keys.values.size() > std::size_t{256} << 20U;
}

// `stele apply` reads both back exactly, whatever the bytes are.
std::string KeyFileYaml(const KeyFile& keys);
std::string KeyFileJson(const KeyFile& keys);

}  // namespace stele::history
