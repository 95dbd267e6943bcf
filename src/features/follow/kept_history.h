// Compares the newest revisions of an etcd that is kept current with those of this cluster.
#pragma once

#include <cstdint>

#include "src/features/follow/follow_member.h"
#include "src/features/follow/switch_rules.h"

namespace stele::server {

// etcd had `source_revision` before the linearizable read that gave `view`. Blocks.
// With `must_decide`, errors are retried once etcd has shown revisions of its own, and revisions
// that stay unreadable count as clients' writes. Only the leader watches etcd's history, because
// it would take another member's watch for a client's.
absl::StatusOr<KeptSigns> ExamineKeptSource(const FollowMember& member,
                                            const storage::ReadView& view,
                                            std::int64_t source_revision, bool must_decide);

}  // namespace stele::server
