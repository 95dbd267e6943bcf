// The start of a member whose --data-dir is, or was, that of etcd (docs/moving_from_etcd.md).
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "src/member/etcd_dir.h"
#include "src/server/flags/options.h"
#include "src/storage/file_system.h"

namespace stele::server {

struct EtcdOrigin {
  bool needs_import = false;
  EtcdPaths paths;
  // Keeps etcd off its files for as long as this member runs. Null if there are none.
  std::unique_ptr<storage::FileLock> lock;
};

// If etcd's data was imported or is to be, points `options` at the member's own directory inside
// etcd's. Fails if etcd is running on its files, or has run on them since the import.
absl::StatusOr<EtcdOrigin> FindEtcdOrigin(storage::FileSystem* fs, Options* options);

}  // namespace stele::server
