// Keeps the users and roles equal to the source's. Only its snapshots have the password hashes.
#pragma once

#include <cstdint>
#include <optional>
#include <tuple>

#include "src/features/follow/follow_member.h"

namespace stele::server {

struct UsersVersion {
  bool is_enabled = false;
  std::uint64_t revision = 0;  // 0 if the source does not tell

  bool Matches(const storage::ReadView& view) const {
    return is_enabled == view.auth().enabled() &&
           (revision == 0 || revision == view.auth().revision());
  }
};

// Returns the version of the source's users. etcd's revision comes from its metrics. AuthStatus
// would add an entry to its Raft log, at which members of 3.4 crash.
absl::StatusOr<UsersVersion> ReadUsersVersion(const FollowMember& member, absl::Duration timeout);

// Whether the source has authentication enabled. The error of a login without a name shows that.
absl::StatusOr<bool> IsSourceAuthOn(const FollowMember& member,
                                    absl::Duration timeout = kSourceTimeout);

// Replaces the users, unless they have changed here since `before`.
absl::Status TakeUsers(const FollowMember& member, const storage::ReadView& before,
                       const stelepb::CopiedUsers& users);

// Like TakeUsers, for users whose hashes may be outdated. The plan then awaits a snapshot's hashes.
absl::Status TakeUsersWithoutHashes(const FollowMember& member, const storage::ReadView& before,
                                    const stelepb::CopiedUsers& users);

// Takes the users from a new snapshot, unless neither side has any. See DownloadCopy for `limit`.
absl::Status RefreshUsers(const FollowMember& member,
                          std::optional<absl::Duration> limit = std::nullopt);

// Takes the users of an etcd that is kept current, if they may have changed there while this
// cluster was away. Only the leader can, so the other members fail until it has.
absl::Status TakeUsersOfKeptSource(const FollowMember& member);

// Refreshes the users when they have changed at the source. For one thread of the leader.
class UsersUpkeep {
 public:
  absl::Status Run(const FollowMember& member);

 private:
  // The source's version and the revision here after the last copy. etcd's members can disagree on
  // the revision, and that must not lead to one snapshot after another.
  std::tuple<bool, std::uint64_t, std::uint64_t> copied_;
};

}  // namespace stele::server
