// Confirms that the copy's users, roles and tokens are still the source's, before a write is
// forwarded and before a revision is copied (docs/internals/follow.md#users). Any thread.
//
// It works in rounds on a thread of its own. Callers that arrive during a round share the next one.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "src/base/invariants.h"
#include "src/features/follow/follow_member.h"
#include "src/features/follow/source_users.h"
#include "src/server/runtime/repeating_task.h"
#include "src/storage/transfer_pace.h"

namespace stele::server {

class UsersCheck {
 public:
  using Done = std::function<void(const absl::Status&)>;

  // `member` outlives this object.
  explicit UsersCheck(const FollowMember* member);

  // Whether users must be confirmed: authentication is on, or this member has a password for it.
  bool IsNeeded(const storage::ReadView& view) const {
    return has_password_ || view.auth().enabled();
  }
  // After success, this member's view has every change of users that preceded the call, except the
  // hashes of new passwords. `done` must not block.
  void Confirm(Done done);
  absl::Status AwaitConfirmed();
  // Like Confirm, for the changes that preceded this revision of the source. It blocks.
  absl::Status AwaitConfirmedFor(std::int64_t revision);
  // Fails all callers, now and later. REQUIRES: the source is stopped
  void Stop();

 private:
  void RunRound();
  absl::Status Compare();
  absl::StatusOr<UsersVersion> ReadVersion(std::int64_t* revision);
  bool KnowsAuthStatus();
  absl::Status TakeChanges(const storage::ReadView& before, const UsersVersion& version);

  const FollowMember& member_;
  const bool has_password_;
  std::atomic<std::int64_t> confirmed_revision_ = 0;

  // These belong to the thread.
  storage::TransferPace pace_;  // in entries of etcd's log
  bool knows_auth_status_ = false;
  absl::Duration release_read_at_ = -absl::InfiniteDuration();

  mutable std::mutex mutex_;  // guards what follows
  bool is_stopped_ = false;
  std::vector<Done> waiting_;
  std::unique_ptr<RepeatingTask> task_;  // from the first call on

  // Callers wait only while there is a thread to answer them, and Stop leaves neither.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
