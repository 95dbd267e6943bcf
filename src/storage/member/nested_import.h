// Release 0.2.0 left etcd's files in <dir>/member, and imported them into a nested data directory,
// <dir>/stele. This moves such data into <dir>/member.
//
//   1. <dir>/stele/member, or a copy if <dir>/member is stored apart, begins an import switch.
//   2. <dir>/stele becomes <dir>/stele.moved. Its other entries move up, and it is removed.
//   3. DataDir::Open finishes the switch.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Whether `dir` has such data, or what an interrupted move has left.
bool HasNestedImport(storage::FileSystem* fs, const std::string& dir);

// The caller has locked `dir` (DataDir::OpenUnchecked). `before_copy` is called before a step that
// takes long. Returns why the data must stay in <dir>/stele, where it is still complete, or an
// empty string if it was moved. kAlreadyExists: etcd has run since the import.
absl::StatusOr<std::string> MoveNestedImport(storage::FileSystem* fs, const std::string& dir,
                                             const std::string& wal_flag,
                                             const std::function<void()>& before_copy);

}  // namespace stele::server
