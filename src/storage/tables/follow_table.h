// The record of following, and the pieces of a copy or of a large revision that are staged.
//
// Belongs to the apply thread; readers get the immutable state() of the view they read.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "proto/follow.pb.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

class FollowTable {
 public:
  absl::Status Open(const EngineSnapshot& snapshot);

  const std::shared_ptr<const stelepb::FollowState>& state() const { return state_; }
  void Save(stelepb::FollowState state, WriteBatch* batch);
  // The record, if it was saved since the last call; for the digest of the state.
  std::string TakeWritten() { return std::exchange(written_, ""); }

 private:
  std::shared_ptr<const stelepb::FollowState> state_ =
      std::make_shared<const stelepb::FollowState>();
  std::string written_;
};

absl::StatusOr<stelepb::FollowState> ReadFollowState(const EngineSnapshot& snapshot);

// In Family::kMeta.
std::string StagedPieceKey(std::uint32_t number);
absl::StatusOr<stelepb::CopiedChanges> ReadStagedPiece(const EngineSnapshot& snapshot,
                                                       std::uint32_t number);
// Removes the pieces that are left.
void DiscardStaged(stelepb::CopyState* copy, WriteBatch* batch);

}  // namespace stele::storage
