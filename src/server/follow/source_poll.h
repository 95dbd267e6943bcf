// Looks at the source twice a second: whether it is still the same, and frozen if it should be.
#pragma once

#include "src/server/follow/follow_member.h"

namespace stele::server {

// Transfers leadership to the member with this ID.
using HandOver = std::function<void(std::uint64_t)>;

// One round, on any member. Blocks.
absl::Status PollSource(const FollowMember& member, const HandOver& hand_over);

// For the leader of a following cluster. Halts, and fails, if the source has gone back in time.
absl::Status VerifySource(const FollowMember& member);

// Before revisions are copied: records it if their time of arrival is not that of their write.
absl::Status OpenSpanIfLate(const FollowMember& member);

// How far the source's log has come at least. A restore begins a new log, so these then fall.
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
