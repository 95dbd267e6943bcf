// Brings the store of a stopped member up to date with its WAL, which is ahead after a crash.
#pragma once

#include "absl/status/status.h"
#include "proto/boot.pb.h"
#include "src/storage/file_system.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

// Applies the entries up to KnownCommitted (migrate.h). kDataLoss if the WAL lacks one that it had
// synced.
absl::Status ReplayKnownCommitted(const storage::LogStore& log, const stelepb::BootRecord& boot,
                                  storage::StateMachine* store);

// Applies the entries that are certain to be committed. Also fails if a compaction is among the
// others, about which only the cluster can decide.
absl::Status ApplyCommittedLog(storage::FileSystem* fs, const DataDir& dir,
                               storage::StateMachine* store);

}  // namespace stele::server
