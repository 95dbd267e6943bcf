// Compares every member of the source with the store here: by HashKV, or a large etcd by its keys.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/features/follow/key_comparison.h"

namespace stele::server {

struct Comparison {
  int equal_members = 0;
  int differing_members = 0;
  std::string difference;     // empty if no member differs
  std::int64_t revision = 0;  // 0 if no member could be compared

  // Whether most of the source's members differ from this copy, which is then the wrong one.
  bool is_outvoted() const { return differing_members > equal_members; }
};

// Combines the results of the source's members. The side in the minority counts as wrong.
Comparison JudgeMembers(const std::vector<std::string>& endpoints, const MemberComparisons& results,
                        bool by_hashes);

// Compares this store with each member of the source. On the leader; blocks. Records the result in
// the plan. Fails if no member could be compared, with Aborted if a compaction has not reached the
// source yet. Pauses spread a comparison of keys over up to `spread`.
absl::StatusOr<Comparison> CompareWithSource(const FollowMember& member,
                                             absl::Duration spread = absl::ZeroDuration());

}  // namespace stele::server
