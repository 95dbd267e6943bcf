// Two sites share their users, but each has its own CAs. A user's name is safe to use again only if
// both have revoked its certificates.
#pragma once

#include "src/server/follow/follow_member.h"

namespace stele::server {

// Revokes all certificates of each user for whom the source has done so. Blocks.
absl::Status CopyRevocations(const FollowMember& member);

}  // namespace stele::server
