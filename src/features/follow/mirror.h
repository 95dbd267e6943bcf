// Proposes each revision of the source as one command, from a watch or from a snapshot's history.
#pragma once

#include <cstdint>

#include "src/features/follow/follow_member.h"

namespace stele::server {

inline constexpr char kCopyTask[] = "cannot copy the source";

// What MirrorSource keeps from call to call.
struct MirrorMemory {
  std::int64_t behind_before = 0;  // for CatchesUpBySnapshot
  // The last revision from a snapshot that has replaced a watch whose response was too large.
  std::int64_t oversized_until = 0;
};

// On the leader. Blocks until following ends, this member stops leading, or something fails.
absl::Status MirrorSource(const FollowMember& member, MirrorMemory* memory);

}  // namespace stele::server
