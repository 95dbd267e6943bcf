// Looks at the source twice a second: whether it is still the same, and frozen if it should be.
#pragma once

#include "src/server/follow/follow_member.h"

namespace stele::server {

// One round, on any member. Blocks.
absl::Status PollSource(const FollowMember& member);

// For the leader of a following cluster. Halts, and fails, if the source has gone back in time.
absl::Status VerifySource(const FollowMember& member);

// The index that one member of the source has applied, at least that of any earlier answer.
// Nothing if that cannot be told.
absl::StatusOr<std::optional<std::uint64_t>> ReadSourceIndex(
    const FollowMember& member, const etcdserverpb::ResponseHeader& barrier);

}  // namespace stele::server
