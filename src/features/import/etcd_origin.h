// The start of a member whose --data-dir is, or was, that of etcd (docs/moving_from_etcd.md).
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "src/server/flags/options.h"
#include "src/storage/file_system.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/etcd_files.h"

namespace stele::server {

// A data directory of etcd that is to be imported. No other process can use it meanwhile.
struct EtcdOrigin {
  EtcdPaths paths;
  std::unique_ptr<DataDir> data_dir;
  std::unique_ptr<storage::FileLock> etcd_lock;
};

// Null if there is nothing to import. Moves what release 0.2.0 imported into member/, or points
// `options` at it if it must stay. Fails if etcd is running on its files, and if --wal-dir has
// etcd's WAL but the data directory is empty.
absl::StatusOr<std::unique_ptr<EtcdOrigin>> FindEtcdOrigin(storage::FileSystem* fs,
                                                           Options* options);

}  // namespace stele::server
