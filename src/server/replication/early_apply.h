// Decides which committed entries a member may apply before its own WAL has synced them.
#pragma once

#include "src/raft/types.h"

namespace stele::server {

// True for entries that change only the store, whose flushes wait for the WAL. Changes of members
// and settings also reach the boot record and the `pki` directory, so they wait for the sync.
bool AppliesUnsynced(const raft::Entry& entry);

}  // namespace stele::server
