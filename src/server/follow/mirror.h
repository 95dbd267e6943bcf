// Proposes each revision of the source as one command, from a watch or from a snapshot's history.
#pragma once

#include <cstdint>

#include "src/server/follow/follow_member.h"

namespace stele::server {

inline constexpr char kCopyTask[] = "cannot copy the source";

// On the leader. Blocks until following ends, this member stops leading, or something fails.
// `behind_before` is kept from call to call, for CatchesUpBySnapshot.
absl::Status MirrorSource(const FollowMember& member, std::int64_t* behind_before);

}  // namespace stele::server
