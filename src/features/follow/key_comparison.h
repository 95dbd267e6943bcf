// Compares the members of a large etcd with the store here, a page of keys at a time. etcd's HashKV
// would block a member's writes while it reads the whole database.
#pragma once

#include <cstdint>
#include <vector>

#include "src/features/follow/follow_member.h"

namespace stele::server {

struct MemberComparison {
  std::int64_t revision = 0;
  bool is_equal = false;
};

// One result for each endpoint of the source.
using MemberComparisons = std::vector<absl::StatusOr<MemberComparison>>;

// Compares keys, values, revisions, versions and leases, but no history. Blocks. During `spread`,
// it keeps the source busy for a twentieth of the time at most.
absl::StatusOr<MemberComparisons> CompareKeys(const FollowMember& member, absl::Duration spread);

// The source's compact revision if it is later than this cluster's, or else 0. Blocks.
absl::StatusOr<std::int64_t> FindLaterCompaction(const FollowMember& member);

// Waits until this cluster has the source's revision, and returns a view of its store.
absl::StatusOr<Reader::View> CatchUpWith(const FollowMember& member, std::int64_t revision);

}  // namespace stele::server
