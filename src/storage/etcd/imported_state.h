// Brings the stores that the members have imported from etcd to one state, from which their Raft
// logs begin (docs/internals/etcd_import.md).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd_import.pb.h"
#include "src/storage/engine/engine.h"
#include "src/storage/state_machine/stored_state.h"

namespace stele::storage {

// That of an empty store if there is none.
absl::StatusOr<StoredState> ReadStateRecord(const EngineSnapshot& store);

// All fields but the origin and the members. The hash reads every key, so it is optional.
absl::StatusOr<stelepb::ImportedState> DescribeImport(const EngineSnapshot& store, bool with_hash);

// How the keys and leases of the two differ, for a message; empty if they do not.
std::string CompareImports(const stelepb::ImportedState& own, const stelepb::ImportedState& source);

// Gives a store with the keys and lease IDs of `state` the rest of it, and flushes.
absl::Status AdoptImport(const stelepb::ImportedState& state, Engine* engine);

// Gives an empty store only the members and the history ID of `state`, and flushes. Its applied
// index stays 0, so the leader sends it a snapshot.
absl::Status AdoptImportedMembers(const stelepb::ImportedState& state, Engine* engine);

}  // namespace stele::storage
