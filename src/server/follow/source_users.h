// Keeps the users and roles equal to the source's. Only its snapshots have the password hashes.
#pragma once

#include <cstdint>
#include <optional>

#include "src/server/follow/follow_member.h"

namespace stele::server {

struct UsersVersion {
  bool is_enabled = false;
  std::uint64_t revision = 0;

  friend bool operator==(const UsersVersion&, const UsersVersion&) = default;
};

inline UsersVersion UsersVersionOf(const storage::ReadView& view) {
  return {view.auth().enabled(), view.auth().revision()};
}

// Nothing from etcd 3.4, which does not tell.
absl::StatusOr<std::optional<UsersVersion>> ReadUsersVersion(const FollowMember& member,
                                                             absl::Duration timeout);

// etcd 3.4 tells it only by refusing a login, which it logs.
absl::StatusOr<bool> IsSourceAuthOn(const FollowMember& member);

// Replaces the users, unless they have changed here since `before`.
absl::Status TakeUsers(const FollowMember& member, const storage::ReadView& before,
                       const stelepb::CopiedUsers& users);

// Takes them from a new snapshot, unless neither side has any.
absl::Status RefreshUsers(const FollowMember& member);

}  // namespace stele::server
