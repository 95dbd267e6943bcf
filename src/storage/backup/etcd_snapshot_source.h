// A checkpoint of a store as a snapshot of etcd, made while it is read.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/storage/backup/snapshot_content.h"
#include "src/storage/file_system.h"

namespace stele::storage {

// `dir` is on the local disk. It is removed with the result, or now after a failure. `fs` outlives
// the result, which needs no disk space and a constant amount of memory.
absl::StatusOr<std::unique_ptr<SnapshotContent>> OpenEtcdSnapshotSource(FileSystem* fs,
                                                                        std::string dir);

}  // namespace stele::storage
