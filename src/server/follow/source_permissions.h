// Asks the source which of the copy's users, roles and permissions it still has. New ones wait for
// a snapshot, because they may belong with a new password.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "src/server/follow/source.h"
#include "src/storage/auth/auth_state.h"

namespace stele::server {

// A RoleGet for each role of `copy`, and then a UserGet for each user. etcd puts them into its log.
std::vector<SourceCall> PermissionCalls(const storage::AuthState& copy, absl::Duration timeout);

// `copy` without what the responses to those calls lack. It has the same revision.
absl::StatusOr<std::shared_ptr<const storage::AuthState>> RemainingPermissions(
    const storage::AuthState& copy, const std::vector<absl::StatusOr<std::string>>& responses);

// Asks for one user at a time. Requests that arrive during a round share the next one. Any thread.
class SourcePermissions {
 public:
  // Gets that user and its roles, or neither if the source has deleted the user. Must not block.
  using Done =
      std::function<void(const absl::StatusOr<std::shared_ptr<const storage::AuthState>>&)>;

  // The source outlives this object, and is stopped before it is destroyed.
  SourcePermissions(Source* source, absl::Duration timeout) : source_(*source), timeout_(timeout) {}

  // The answer is from calls that begin after this one.
  void Ask(const storage::AuthState& copy, const authpb::User& user, Done done);

 private:
  struct Round {
    std::shared_ptr<const storage::AuthState> copy;
    std::vector<Done> waiting;
    std::vector<absl::StatusOr<std::string>> responses;
    std::size_t missing = 0;
  };

  void BeginRound(const std::string& user);
  void EndRound(const std::string& user, const Round& round);

  Source& source_;
  const absl::Duration timeout_;
  std::mutex mutex_;  // guards `next_`, and the responses of all rounds
  // The next round of each user for whom one is in flight.
  std::map<std::string, Round> next_;
};

}  // namespace stele::server
