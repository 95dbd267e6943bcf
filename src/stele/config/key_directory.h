// A directory tree as keys: each file's path is a name, and its bytes are the value.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/stele/config/key_source.h"

namespace stele::history {

// Leaves out names that start with a dot or end with a tilde. A link must lead to a file in the
// tree.
absl::StatusOr<KeyFile> ReadKeyDirectory(const std::string& path, const std::string& prefix);

}  // namespace stele::history
