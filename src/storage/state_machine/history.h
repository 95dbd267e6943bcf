// Records which log a store was built from, and compares two such records (proto/history.proto).
//
// Two members have the same history if the applied entries of one are a prefix of the other's. Raft
// guarantees that only while a majority keeps its disks. The comparisons here detect the other
// case: a majority that was bootstrapped again, or put back to older copies.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "proto/history.pb.h"
#include "src/raft/types.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

// How many terms a history remembers.
inline constexpr int kHistoryTermsMax = 128;

// Moves `history` to `entry`, which must follow its last entry. Returns whether its terms changed.
bool Advance(const raft::Entry& entry, stelepb::History* history);

// True only if it is certain that the history includes this entry, and so all before it.
bool Includes(const stelepb::History& history, raft::EntryId entry);

// True only if it is certain that neither is a prefix of the other.
bool Diverged(const stelepb::History& one, const stelepb::History& other);

// True only if it is certain that `whole` has every write of `part`.
bool Holds(const stelepb::History& whole, const stelepb::History& part);

absl::StatusOr<stelepb::History> ReadHistory(const EngineSnapshot& snapshot);
// Writes the terms only. The other fields have records of their own.
void WriteTerms(const stelepb::History& history, WriteBatch* batch);

}  // namespace stele::storage
