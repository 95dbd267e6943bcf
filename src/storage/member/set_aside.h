// Data that a member stops using is renamed, never overwritten (docs/repair.md). The newest
// directory of a kind has the plain name, such as `former`; earlier ones are `former-1`,
// `former-2`.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/storage/file_system.h"

namespace stele::server {

// `path` if nothing has that name, otherwise the first free one of `path-1`, `path-2`, ...
std::string FreePath(storage::FileSystem* fs, const std::string& path);

// Renames `dir` to `target`. An earlier `target` gets a free name first. Durable when this
// returns.
absl::Status SetAside(storage::FileSystem* fs, const std::string& dir, const std::string& target);

// The paths of `target` and its numbered predecessors that exist.
std::vector<std::string> ListSetAside(storage::FileSystem* fs, const std::string& target);

}  // namespace stele::server
