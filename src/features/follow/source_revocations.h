// Two sites share their users, but each has its own CAs. A user's name is safe to use again only if
// both have revoked its certificates.
#pragma once

#include "src/features/follow/follow_member.h"

namespace stele::server {

// Revokes all certificates of each user for whom the source has done so. Blocks.
absl::Status CopyRevocations(const FollowMember& member);

// etcd has no revocations, and does not tell whether a user is still the same. This revokes the
// certificates of each that it may have deleted and added again since `before`. Call it before
// `users` are taken. Blocks.
absl::Status RevokeReplacedUsers(const FollowMember& member, const storage::ReadView& before,
                                 const stelepb::CopiedUsers& users, bool has_hashes);

}  // namespace stele::server
