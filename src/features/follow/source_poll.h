// Checks twice a second that the source is still the same cluster, and is frozen if it should be.
#pragma once

#include <set>

#include "src/features/follow/follow_member.h"

namespace stele::server {

// Transfers leadership to the member with this ID.
using HandOver = std::function<void(std::set<raft::NodeId> among)>;

// Polls the source once. Every member calls it, and it blocks.
absl::Status PollSource(const FollowMember& member, const HandOver& hand_over);

// Halts following and fails if the source has an older state than before. The leader calls it.
absl::Status VerifySource(const FollowMember& member);

// Records that the next revisions arrive long after they were written, if that is so. Call it
// before they are copied.
absl::Status OpenSpanIfLate(const FollowMember& member);

// A lower bound of the source's Raft position. A restore begins a new log, with a lower one.
struct SourcePosition {
  std::uint64_t cluster_id = 0;
  std::uint64_t index = 0;
  std::optional<std::int64_t> surplus;  // see FollowPlan

  void RecordIn(stelepb::FollowPlan* plan) const;
};
absl::StatusOr<SourcePosition> ReadSourcePosition(const FollowMember& member);

// Whether the source has refused this cluster, or this member, and has accepted it at no poll
// since. The copy's users may then be out of date. A member without --follow is never locked out.
bool IsLockedOut(const FollowMember& member, const storage::ReadView& view);

}  // namespace stele::server
