// A semaphore for each group of hosts, kept in the store without a lease, so that it survives the
// holder's reboot. docs/fleet/host_updates.md has the rules.
//
// Calls block, and are thread-safe. After an error a change may still have taken effect; every call
// can be repeated. InvalidArgument: a bad argument. NotFound: an unknown group.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "src/fleet/reboot/lock_decision.h"
#include "src/fleet/reboot/lock_state.h"
#include "src/fleet/reboot/member_survey.h"

namespace stele::fleet::reboot {

class RebootLock {
 public:
  // `client` must outlive the lock.
  RebootLock(client::Client& client, ConnectMember connect)
      : client_(client), connect_(std::move(connect)) {}

  // No refusal means that `claim.id` holds the lock. A holder is never refused.
  absl::StatusOr<std::optional<Refusal>> TryLock(const std::string& group,
                                                 const Claim& claim) const;

  // Returns whether `id` held the lock.
  absl::StatusOr<bool> Unlock(const std::string& group, const std::string& id) const;

  // These two create the group if necessary, and leave its holders alone.
  absl::Status SetMax(const std::string& group, int64_t max) const;
  absl::Status SetWindows(const std::string& group, const Strings& windows,
                          const std::string& time_zone) const;

  // Always has the default group.
  absl::StatusOr<LockState> Read() const;

 private:
  struct Stored {
    LockState state;
    int64_t revision = 0;
  };

  absl::StatusOr<Stored> Load() const;
  // Aborted if the record has changed since it was loaded.
  absl::Status Save(const Stored& stored) const;
  absl::Status Update(const std::function<absl::Status(LockState&)>& change) const;
  // Aborted asks for another attempt.
  absl::StatusOr<std::optional<Refusal>> AttemptLock(const std::string& name,
                                                     const Claim& claim) const;
  void KeepLeaderOffHolders(const Claim& claim) const;

  client::Client& client_;
  const ConnectMember connect_;
};

}  // namespace stele::fleet::reboot
