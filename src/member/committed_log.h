// Brings the store of a stopped member up to date with its WAL, which is ahead after a crash.
#pragma once

#include "absl/status/status.h"
#include "src/member/data_dir.h"
#include "src/storage/file_system.h"
#include "src/storage/state_machine/state_machine.h"

namespace stele::server {

// Applies the entries that are certain to be committed. Also fails if a compaction is among the
// others, about which only the cluster can decide.
absl::Status ApplyCommittedLog(storage::FileSystem* fs, const DataDir& dir,
                               storage::StateMachine* store);

}  // namespace stele::server
