#include "src/server/follow/source_users.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "src/pki/setting_names.h"
#include "src/server/follow/source_metrics.h"
#include "src/server/follow/source_permissions.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {
namespace {

// The pace of snapshots while the source does not tell whether its users have changed.
constexpr std::uint64_t kBlindBytesPerSecond = 200'000;
constexpr absl::Duration kBlindPauseMin = absl::Seconds(10);

stelepb::CopiedUsers AsCopied(const storage::AuthState& auth) {
  stelepb::CopiedUsers copied;
  copied.set_enabled(auth.enabled());
  for (const auto& [name, role] : auth.roles()) *copied.add_roles() = *role;
  for (const auto& [name, user] : auth.users()) *copied.add_users() = *user;
  return copied;
}

}  // namespace

absl::StatusOr<UsersVersion> ReadUsersVersion(const FollowMember& member, absl::Duration timeout) {
  if (!FollowsEtcd(member.Plan())) {
    const auto status = member.Call<etcdserverpb::AuthStatusResponse>(
        {"/etcdserverpb.Auth/AuthStatus", "", timeout});
    if (!status.ok()) return status.status();
    return UsersVersion{status->enabled(), status->authrevision()};
  }
  const std::string page = member.source->MetricsPage(kAnyEndpoint, timeout / 2).value_or("");
  UsersVersion version{
      true, static_cast<std::uint64_t>(SumOfMetric(page, "etcd_debugging_auth_revision"))};
  // Turning authentication off raises the revision, and turning it on does not.
  if (version.Matches(*member.View())) return version;
  const absl::StatusOr<bool> is_on = IsSourceAuthOn(member, timeout);
  if (!is_on.ok()) return is_on.status();
  version.is_enabled = *is_on;
  return version;
}

absl::StatusOr<bool> IsSourceAuthOn(const FollowMember& member, absl::Duration timeout) {
  const absl::Status login = member.CallAll({{kLoginPath, "", timeout}}).front().status();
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
  if (version->revision != 0 && version->Matches(*before) && before->auth().users().empty() &&
      before->auth().roles().empty()) {
    return absl::OkStatus();
  }
  const auto copy = member.DownloadCopy("downloading a snapshot for its users");
  const absl::StatusOr<CopyHead> head = copy.ok() ? (*copy)->Head() : copy.status();
  if (!head.ok()) return head.status();
  if (head->users.revision() < version->revision) {
    return absl::UnavailableError("the snapshot lacks the latest change of users");
  }
  return TakeUsers(member, *before, head->users);
}

// Removes the users, roles and permissions that the source has lost, and turns authentication on.
absl::Status UsersUpkeep::Withdraw(const FollowMember& member) {
  const Reader::View before = member.View();
  const storage::AuthState& auth = before->auth();
  const auto remaining =
      RemainingPermissions(auth, member.CallAll(PermissionCalls(auth, kSourceTimeout)));
  if (!remaining.ok()) return remaining.status();
  stelepb::CopiedUsers users = AsCopied(**remaining);
  users.set_enabled(true);
  if (users.SerializeAsString() == AsCopied(auth).SerializeAsString()) return absl::OkStatus();
  users.set_revision(auth.revision() + 1);  // so that open watches are checked again
  is_copy_due_ = true;                      // that revision may be the source's by chance
  return TakeUsers(member, *before, users);
}

absl::Status UsersUpkeep::WithdrawIfChanged(const FollowMember& member) {
  // Without a login, the source refuses this member once it has authentication on.
  if (member.source->Login().user.empty()) return absl::OkStatus();
  const auto version = ReadUsersVersion(member, kSourceTimeout);
  if (!version.ok()) return version.status();
  const bool is_same = version->revision != 0 && version->Matches(*member.View());
  return !version->is_enabled || is_same ? absl::OkStatus() : Withdraw(member);
}

// A snapshot of a large source may be minutes away. Asking for each user is quick, but etcd puts
// those calls into its log, so it gets fewer than 20 a second on average.
absl::Status UsersUpkeep::WithdrawIfLarge(const FollowMember& member) {
  const Reader::View view = member.View();
  if (member.Now() < rights_due_) return absl::OkStatus();
  const auto source = member.SourceStatus();
  if (!source.ok()) return source.status();
  const std::uint64_t bytes =
      std::max(static_cast<std::uint64_t>(source->dbsize()), member.replica.facts->store_bytes());
  if (absl::Seconds(bytes / kBlindBytesPerSecond) <= kBlindPauseMin) return absl::OkStatus();
  const std::size_t calls = view->auth().users().size() + view->auth().roles().size();
  rights_due_ = member.Now() + absl::Seconds(5) + absl::Milliseconds(50 * calls);
  return Withdraw(member);
}

absl::Status UsersUpkeep::Run(const FollowMember& member) {
  const absl::Duration began = member.Now();
  const auto barrier = member.Barrier();
  const auto version = barrier.ok() ? ReadUsersVersion(member, kSourceTimeout) : barrier.status();
  if (!version.ok()) return version.status();
  const auto versions = [&] {
    return std::tuple(version->is_enabled, version->revision, member.View()->auth().revision());
  };
  // A forwarded change reaches this cluster a moment after the source.
  const auto matches = [wanted = *version](const auto& view) { return wanted.Matches(view); };
  const bool has_changed =
      !member.AwaitView(matches, absl::Milliseconds(200)).ok() && copied_ != versions();
  const bool may_have_changed = version->is_enabled && version->revision == 0;
  if (has_changed || (may_have_changed && began >= blind_copy_due_)) is_copy_due_ = true;
  if (!is_copy_due_ && !may_have_changed) return absl::OkStatus();
  absl::Status withdrawn = version->is_enabled ? WithdrawIfLarge(member) : absl::OkStatus();
  if (!is_copy_due_) return withdrawn;
  if (absl::Status status = RefreshUsers(member); !status.ok()) return status;
  copied_ = versions();
  is_copy_due_ = false;
  const absl::Duration pause =
      absl::Seconds(member.replica.facts->store_bytes() / kBlindBytesPerSecond);
  blind_copy_due_ = began + std::clamp(pause, kBlindPauseMin, absl::Minutes(10));
  return absl::OkStatus();
}

}  // namespace stele::server
