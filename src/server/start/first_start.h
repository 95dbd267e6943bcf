// The package starts a single member when it is installed. As in etcd, a member with data ignores
// --initial-cluster, so each host of the intended cluster would serve an empty store of its own.
#pragma once

#include "absl/status/status.h"
#include "src/server/flags/options.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Fails if the flags name a cluster of several members, and the data directory has only a single
// member with the default peer URL that never had a key. It changes no data.
absl::Status CheckIsNotLeftFromFirstStart(storage::FileSystem* fs, const Options& options);

}  // namespace stele::server
