#include "src/storage/state_machine/refound.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/compactor.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/state_machine/apply_pass.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/tables/follow_rules.h"
#include "src/storage/tables/follow_table.h"
#include "src/storage/tables/member_table.h"

namespace stele::storage {
namespace {

absl::Status ClearTable(const EngineSnapshot& snapshot, char table, WriteBatch* batch) {
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(Family::kMeta, TableEnd(table));
  for (iterator->Seek(TableKey(table, 0)); iterator->Valid(); iterator->Next()) {
    batch->Delete(Family::kMeta, iterator->key());
  }
  return iterator->status();
}

absl::Status EndFollowing(const EngineSnapshot& snapshot, WriteBatch* batch) {
  const absl::StatusOr<stelepb::FollowState> state = ReadFollowState(snapshot);
  if (!state.ok()) return state.status();
  if (!HasReadableKeys(*state)) {
    return absl::FailedPreconditionError(
        "at this point the cluster had no complete copy of the one that it followed; choose "
        "another point or backup");
  }
  batch->Delete(Family::kMeta, kFollowKey);
  return ClearTable(snapshot, kStagedTable, batch);
}

absl::Status Jump(const RevisionJump& jump, StoredState* state) {
  if (jump.by < 0 || jump.by > std::numeric_limits<std::int64_t>::max() / 2) {
    return absl::InvalidArgumentError("the revision cannot be moved that far");
  }
  state->current_revision += jump.by;
  if (!jump.compact || state->compact_revision >= state->current_revision) return absl::OkStatus();
  RetargetCompaction(state->compact_revision, &state->compaction);
  state->compact_revision = state->current_revision;
  return absl::OkStatus();
}

}  // namespace

RevisionJump JumpAbove(std::int64_t revision, std::int64_t newest) {
  // A revision that has come from the clock must not get ahead of it, because two restores would
  // then begin at the same one. A step of a million is one second.
  constexpr std::int64_t kFromClockMin = 1000 * kRevisionBump;
  newest = std::max(revision, newest);
  const std::int64_t step = newest < kFromClockMin ? kRevisionBump : 1'000'000;
  const std::int64_t target = (newest / step + 2) * step;
  return {.by = target - revision, .compact = true, .follows_clock = true};
}

std::int64_t RevisionAtTime(std::int64_t unix_ms) {
  constexpr std::int64_t kYear2026Ms = 1'767'225'600'000;
  constexpr std::int64_t kYear2300Ms = 10'413'792'000'000;  // the result still fits a double
  return (std::clamp(unix_ms, kYear2026Ms, kYear2300Ms) - kYear2026Ms) * 1000;
}

RevisionJump JumpOfOneMember(RevisionJump jump, std::int64_t revision, std::int64_t unix_ms) {
  if (jump.follows_clock) jump.by = std::max(jump.by, RevisionAtTime(unix_ms) - revision);
  return jump;
}

absl::Status RaiseRestoredRevision(ApplyPass& pass, const EngineSnapshot& snapshot,
                                   std::int64_t unix_ms) {
  if (pass.apply_rule < ApplyRule::kSafeDefaults) return absl::OkStatus();
  STELE_TRY_ASSIGN(const auto wanted, snapshot.Get(Family::kMeta, kRaiseKey));
  const std::int64_t revision = RevisionAtTime(unix_ms);
  if (wanted && revision > pass.writes.current_revision()) SkipTo(pass, revision, revision);
  return absl::OkStatus();
}

absl::StatusOr<raft::EntryId> Refound(Engine* engine,
                                      const std::vector<stelepb::MemberRecord>& members,
                                      RevisionJump jump, Following following) {
  const std::shared_ptr<const EngineSnapshot> snapshot = engine->Snapshot();
  const absl::StatusOr<std::optional<std::string>> bytes = snapshot->Get(Family::kMeta, kStateKey);
  if (!bytes.ok()) return bytes.status();
  if (!*bytes) return absl::DataLossError("the store is empty");
  absl::StatusOr<StoredState> state = DecodeStoredState(**bytes);
  if (!state.ok()) return state.status();
  // A log begins behind an entry of some term.
  state->applied.index.value = std::max<std::uint64_t>(state->applied.index.value, 1);
  state->applied.term.value = std::max<std::uint64_t>(state->applied.term.value, 1);
  absl::Status status = Jump(jump, &*state);
  const std::unique_ptr<WriteBatch> batch = engine->NewBatch();
  for (const char table : {kMemberTable, kFounderTable, kRemovedMemberTable, kApplyRuleTable}) {
    if (status.ok()) status = ClearTable(*snapshot, table, batch.get());
  }
  batch->Delete(Family::kMeta, kHistoryKey);
  batch->Delete(Family::kMeta, kRaiseKey);
  if (jump.follows_clock && ApplyRule{state->finalized_rule} >= ApplyRule::kSafeDefaults) {
    batch->Put(Family::kMeta, kRaiseKey, "");
  }
  if (following == Following::kEnds) status.Update(EndFollowing(*snapshot, batch.get()));
  for (const stelepb::MemberRecord& member : members) {
    WriteMember(member, batch.get());
    WriteFounder(member, batch.get());
  }
  batch->Put(Family::kMeta, kStateKey, EncodeStoredState(*state));
  if (status.ok()) status = engine->Write(batch.get());
  if (status.ok()) status = engine->Flush();
  if (!status.ok()) return status;
  return state->applied;
}

}  // namespace stele::storage
