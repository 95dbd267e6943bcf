// Gives a stopped member's data directory back to etcd, in the state of the import.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Refuses unless the member's WAL proves that nothing was written since the import. With
// `discard_writes` it does not, and Stele's data is set aside instead of removed. Returns that
// directory, or an empty string. Running it again finishes an interrupted undo.
absl::StatusOr<std::string> UndoImport(storage::FileSystem* fs, const std::string& dir,
                                       bool discard_writes);

}  // namespace stele::server
