// Reads the history of data that no member has open: a received snapshot, a store before it is
// opened for writing, a directory that was set aside.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/history.pb.h"
#include "src/storage/member/disk.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

// Of the store in `dir`, which is opened read-only.
absl::StatusOr<stelepb::History> ReadStoredHistory(Disk* disk, const std::string& dir);

// RocksDB deletes the table files that its MANIFEST does not list when it opens a database for
// writing, and all of them if its CURRENT is missing. This returns kDataLoss if that would delete
// entries which `log` cannot supply again. `stores` is the directory of a CurrentStore.
absl::Status CheckStoreCanBeOpened(Disk* disk, const std::string& stores,
                                   const storage::LogStore& log);

// True only if it is certain that the committed history `cluster` has every write in `dir`. That
// directory holds what is left of a member's wal/, store/ and boot record; any may be damaged.
bool ClusterHoldsAllOf(Disk* disk, const std::string& dir, const stelepb::History& cluster);

}  // namespace stele::server
