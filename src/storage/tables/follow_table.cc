#include "src/storage/tables/follow_table.h"

#include <optional>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

absl::Status FollowTable::Open(const EngineSnapshot& snapshot) {
  STELE_TRY_ASSIGN(stelepb::FollowState state, ReadFollowState(snapshot));
  state_ = std::make_shared<const stelepb::FollowState>(std::move(state));
  return absl::OkStatus();
}

void FollowTable::Save(stelepb::FollowState state, WriteBatch* batch) {
  written_ = state.SerializeAsString();
  batch->Put(Family::kMeta, kFollowKey, written_);
  state_ = std::make_shared<const stelepb::FollowState>(std::move(state));
}

absl::StatusOr<stelepb::FollowState> ReadFollowState(const EngineSnapshot& snapshot) {
  STELE_TRY_ASSIGN(const std::optional<std::string> bytes, snapshot.Get(Family::kMeta, kFollowKey));
  stelepb::FollowState state;
  if (!state.ParseFromString(bytes.value_or(""))) return DamagedRecord("state of following");
  return state;
}

std::string StagedPieceKey(std::uint32_t number) { return TableKey(kStagedTable, number); }

absl::StatusOr<stelepb::CopiedChanges> ReadStagedPiece(const EngineSnapshot& snapshot,
                                                       std::uint32_t number) {
  STELE_TRY_ASSIGN(const auto bytes, snapshot.Get(Family::kMeta, StagedPieceKey(number)));
  stelepb::CopiedChanges changes;
  if (!bytes.has_value() || !changes.ParseFromString(*bytes)) return DamagedRecord("staged copy");
  return changes;
}

void DiscardStaged(stelepb::CopyState* copy, WriteBatch* batch) {
  for (std::uint32_t number = copy->drained_pieces(); number < copy->staged_pieces(); ++number) {
    batch->Delete(Family::kMeta, StagedPieceKey(number));
  }
  copy->clear_stage_id();
  copy->clear_staged_pieces();
  copy->clear_drained_pieces();
}

}  // namespace stele::storage
