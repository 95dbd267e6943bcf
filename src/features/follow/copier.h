// Copies a snapshot of the source: the first one, and another after falling behind a compaction.
// The copy is staged through the log, and replaces the keys only once all of it is there.
#pragma once

#include "src/features/follow/follow_member.h"

namespace stele::server {

// Downloads a snapshot and stages what it adds to `old`, which was read before the download. Both
// functions run on the leader, and block.
absl::Status StageSnapshot(const FollowMember& member, const storage::ReadView& old,
                           const SourceCopy& copy, const CopyHead& head);
// Finishes a load that has begun. That does not need the source.
absl::Status DrainCopy(const FollowMember& member);

}  // namespace stele::server
