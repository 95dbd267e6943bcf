#include "src/features/pki/initial_auth.h"

#include "spdlog/spdlog.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"

namespace stele::server {
namespace {

// A user that was added without a password cannot get one, and has to be added again.
stelepb::Command ReplacePassword(const authpb::User& user, const std::string& password_hash) {
  stelepb::Command command;
  if (user.options().no_password()) {
    command.mutable_auth()->mutable_user_delete()->set_name(user.name());
  } else {
    command.mutable_auth()->mutable_password_change()->set_user(user.name());
    command.mutable_auth()->mutable_password_change()->set_password_hash(password_hash);
  }
  return command;
}

}  // namespace

absl::Status AddUserWithRole(const BlockingReplica& replica, const std::string& user,
                             const std::string& password_hash, const std::string& role) {
  STELE_TRY_ASSIGN(const Reader::View view, replica.Read());
  const authpb::User* const known = view->auth().FindUser(user);
  if (known != nullptr && storage::AuthState::HasRole(*known, role)) return absl::OkStatus();
  stelepb::Command command;
  if (known == nullptr) {
    authpb::User* const added = command.mutable_auth()->mutable_user_add();
    added->set_name(user);
    added->set_password(password_hash);
    added->mutable_options()->set_no_password(password_hash.empty());
    STELE_TRY(replica.Propose(command));
  }
  command.mutable_auth()->mutable_user_grant_role()->set_user(user);
  command.mutable_auth()->mutable_user_grant_role()->set_role(role);
  return replica.Propose(command);
}

absl::Status EnableAuth(const BlockingReplica& replica, const std::string& password_hash) {
  STELE_TRY_ASSIGN(const Reader::View view, replica.Read());
  if (!view->auth().enabled()) {
    const std::string root(storage::kRootName);
    stelepb::Command role;
    role.mutable_auth()->mutable_role_add()->set_name(root);
    stelepb::Command enable;
    enable.mutable_auth()->mutable_enable();
    absl::Status status;
    if (view->auth().FindRole(root) == nullptr) status = replica.Propose(role);
    const authpb::User* const known = view->auth().FindUser(root);
    if (status.ok() && known != nullptr && !password_hash.empty()) {
      status = replica.Propose(ReplacePassword(*known, password_hash));
    }
    if (status.ok()) status = AddUserWithRole(replica, root, password_hash, root);
    if (status.ok()) status = replica.Propose(enable);
    if (!status.ok()) return status;
  }
  if (FindSetting(*view, pki::kAuthInitializedSetting)) return absl::OkStatus();
  return replica.Put(pki::kAuthInitializedSetting, "");
}

}  // namespace stele::server
