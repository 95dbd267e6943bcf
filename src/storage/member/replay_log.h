// Brings a store up to what is known to be committed, before anybody is asked or answered by it.
#pragma once

#include "absl/status/status.h"
#include "src/raft/types.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

// Applies what the log has behind the store's applied index, up to `last`. kDataLoss: the log does
// not go on where the store ends, or ends before `last`.
absl::Status ReplayLog(const storage::LogStore& log, raft::Index last,
                       storage::StateMachine* state_machine);

}  // namespace stele::server
