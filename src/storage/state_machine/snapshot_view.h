// The ReadView over an engine snapshot.
#pragma once

#include <memory>

#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/read_memory.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/state_machine/stored_state.h"

namespace stele::storage {

// What the store keeps decoded.
struct ViewTables {
  std::shared_ptr<const AuthState> auth;
  std::shared_ptr<const stelepb::FollowState> follow;
  std::uint64_t compacted_versions = 0;
};

// `state` is what the snapshot's own state record says; `memory` is of the same store.
std::shared_ptr<const ReadView> MakeSnapshotView(std::shared_ptr<const EngineSnapshot> snapshot,
                                                 const StoredState& state, ViewTables tables,
                                                 std::shared_ptr<ReadMemory> memory,
                                                 std::optional<std::uint64_t> key_count);

}  // namespace stele::storage
