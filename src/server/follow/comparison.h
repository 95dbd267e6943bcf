// Compares every member of the source with the store here: by HashKV, or a large etcd by its keys.
#pragma once

#include <string>

#include "src/server/follow/follow_member.h"

namespace stele::server {

struct Comparison {
  int equal_members = 0;
  std::string difference;  // empty if no member differs
};

// On the leader; blocks. Records the result in the plan. Fails if no member could be compared.
absl::StatusOr<Comparison> CompareWithSource(const FollowMember& member);

}  // namespace stele::server
