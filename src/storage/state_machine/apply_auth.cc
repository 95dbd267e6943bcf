// Users, roles and permissions, and what they forbid.
#include <utility>

#include "src/storage/auth/request_needs.h"
#include "src/storage/state_machine/apply_pass.h"

namespace stele::storage {

namespace {

// Whose tokens end with a change.
void AddTokenChanges(raft::Index index, const stelepb::AuthChange& change,
                     std::vector<TokenChange>* changes) {
  using Kind = TokenChange::Kind;
  switch (change.change_case()) {
    case stelepb::AuthChange::kTokenGrant:
      changes->push_back(
          {Kind::kGranted, change.token_grant().user(), change.token_grant().token_hash(), index});
      break;
    case stelepb::AuthChange::kUserDelete:
      changes->push_back({Kind::kUserChanged, change.user_delete().name(), "", index});
      break;
    case stelepb::AuthChange::kPasswordChange:
      changes->push_back({Kind::kUserChanged, change.password_change().user(), "", index});
      break;
    case stelepb::AuthChange::kDisable:
      changes->push_back({Kind::kAllEnded, "", "", index});
      break;
    default:
      break;
  }
}

}  // namespace

absl::Status ApplyAuth(ApplyPass& pass, raft::Index index, const stelepb::AuthChange& change) {
  const std::shared_ptr<const AuthState> before = pass.auth.state();
  absl::Status status = pass.auth.Apply(change, &pass.batch);
  if (!status.ok()) return status;
  if (pass.auth.state() != before) {
    pass.output.auth_changed = true;
    RevokeFormerUsers(pass, index, *before);
  }
  AddTokenChanges(index, change, &pass.output.token_changes);
  return absl::OkStatus();
}

absl::Status RefusedByAuth(const ApplyPass& pass, const stelepb::Command& command) {
  const std::shared_ptr<const AuthState>& auth = pass.auth.state();
  if (!auth->enabled()) return absl::OkStatus();
  return CheckCommand(*auth, command, [&pass](std::int64_t lease, std::string_view from) {
    return pass.writes.LeaseKeyPage(lease, from, kCheckedKeyBytes);
  });
}

}  // namespace stele::storage
