// The one record of kMeta that every batch rewrites: which entry the store is at and where its
// history begins and ends.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/raft/types.h"
#include "src/storage/mvcc/change_stamp.h"
#include "src/storage/mvcc/compactor.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {

struct StoredState {
  raft::EntryId applied;
  std::int64_t current_revision = 1;
  std::int64_t compact_revision = -1;
  CompactionCursor compaction;
  StateDigest digest;  // behind `applied`
  // The engine may hold changes of revision current_revision + 1, which must be rolled back.
  bool has_partial_revision = false;
  NewestTime newest_time = {};
  // The store holds, or has held, records that releases before 0.3.0 do not know.
  bool needs_format_4 = false;
  // 0, or an apply rule from 5 on, which is then also the format version.
  std::uint32_t finalized_rule = 0;

  friend bool operator==(const StoredState&, const StoredState&) = default;
};

std::string EncodeStoredState(const StoredState& state);
// kFailedPrecondition names the versions if the bytes are of another one.
absl::StatusOr<StoredState> DecodeStoredState(std::string_view bytes);

}  // namespace stele::storage
