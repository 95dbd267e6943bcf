#include "src/server/follow/source_users.h"

#include <utility>

#include "src/pki/setting_names.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {

absl::StatusOr<std::optional<UsersVersion>> ReadUsersVersion(const FollowMember& member,
                                                             absl::Duration timeout) {
  const auto status =
      member.Call<etcdserverpb::AuthStatusResponse>({"/etcdserverpb.Auth/AuthStatus", "", timeout});
  if (absl::IsUnimplemented(status.status())) return std::optional<UsersVersion>();
  if (!status.ok()) return status.status();
  return std::optional(UsersVersion{status->enabled(), status->authrevision()});
}

absl::StatusOr<bool> IsSourceAuthOn(const FollowMember& member) {
  const auto version = ReadUsersVersion(member, kSourceTimeout);
  if (!version.ok()) return version.status();
  if (version->has_value()) return (*version)->is_enabled;
  const absl::Status login =
      member.Call<etcdserverpb::AuthenticateResponse>({"/etcdserverpb.Auth/Authenticate", ""})
          .status();
  if (login.message() == storage::AuthNotEnabledError().message()) return false;
  if (login.message() == storage::AuthFailedError().message()) return true;
  return login.ok() ? absl::InternalError("a login without a name has succeeded") : login;
}

absl::Status TakeUsers(const FollowMember& member, const storage::ReadView& before,
                       const stelepb::CopiedUsers& users) {
  // No operator of this cluster has decided that, so a member with --init is to report it.
  if (!users.enabled() && FindSetting(before, pki::kAuthInitializedSetting) &&
      before.auth().enabled()) {
    absl::Status removed = member.replica.Remove(pki::kAuthInitializedSetting);
    if (!removed.ok()) return removed;
  }
  stelepb::FollowCommand command;
  *command.mutable_users() = users;
  command.mutable_users()->set_if_revision(before.auth().revision());
  if (absl::Status status = member.Propose(std::move(command)); !status.ok()) return status;
  return member.Amend([](stelepb::FollowPlan* plan) {
    plan->clear_awaits_users();
    return true;
  });
}

absl::Status RefreshUsers(const FollowMember& member) {
  const Reader::View before = member.View();
  const auto version = ReadUsersVersion(member, kSourceTimeout);
  if (!version.ok()) return version.status();
  const auto users =
      member.Call<etcdserverpb::AuthUserListResponse>({"/etcdserverpb.Auth/UserList", ""});
  const auto roles =
      member.Call<etcdserverpb::AuthRoleListResponse>({"/etcdserverpb.Auth/RoleList", ""});
  if (!users.ok() || !roles.ok()) return users.ok() ? roles.status() : users.status();
  if (users->users().empty() && roles->roles().empty() && before->auth().users().empty() &&
      before->auth().roles().empty() &&
      version->value_or(UsersVersionOf(*before)) == UsersVersionOf(*before)) {
    return absl::OkStatus();
  }
  const auto copy = member.DownloadCopy("downloading a snapshot for its users");
  const absl::StatusOr<CopyHead> head = copy.ok() ? (*copy)->Head() : copy.status();
  if (!head.ok()) return head.status();
  if (head->users.revision() < version->value_or(UsersVersion()).revision) {
    return absl::UnavailableError("the snapshot lacks the latest change of users");
  }
  return TakeUsers(member, *before, head->users);
}

}  // namespace stele::server
