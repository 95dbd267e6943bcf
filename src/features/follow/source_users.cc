#include "src/features/follow/source_users.h"

#include <string>
#include <utility>
#include <vector>

#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/features/follow/source_metrics.h"
#include "src/features/follow/source_revocations.h"
#include "src/features/follow/users_check.h"
#include "src/storage/auth/auth_errors.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

absl::Status ProposeUsers(const FollowMember& member, const storage::ReadView& before,
                          const stelepb::CopiedUsers& users, bool has_hashes) {
  STELE_TRY(RevokeReplacedUsers(member, before, users, has_hashes));
  stelepb::FollowCommand command;
  *command.mutable_users() = users;
  command.mutable_users()->set_if_revision(before.auth().revision());
  return member.Propose(std::move(command));
}

}  // namespace

absl::StatusOr<UsersVersion> ReadUsersVersion(const FollowMember& member, absl::Duration timeout) {
  if (!FollowsEtcd(member.Plan())) {
    STELE_TRY_ASSIGN(const auto status, member.Call<etcdserverpb::AuthStatusResponse>(
                                            {"/etcdserverpb.Auth/AuthStatus", "", timeout}));
    return UsersVersion{status.enabled(), status.authrevision()};
  }
  const std::string page = member.source->MetricsPage(kAnyEndpoint, timeout / 2).value_or("");
  UsersVersion version{
      true, static_cast<std::uint64_t>(SumOfMetric(page, "etcd_debugging_auth_revision"))};
  // Turning authentication off raises the revision, and turning it on does not.
  if (version.Matches(*member.View())) return version;
  STELE_TRY_ASSIGN(version.is_enabled, IsSourceAuthOn(member, timeout));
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
    STELE_TRY(member.replica.Remove(pki::kAuthInitializedSetting));
  }
  STELE_TRY(ProposeUsers(member, before, users, /*has_hashes=*/true));
  return member.Amend([&](stelepb::FollowPlan* plan) {
    plan->clear_awaits_users();
    return member.View()->auth().revision() == users.revision();
  });
}

// The mark is set before, for a leader that fails, and after, for a snapshot that came in between.
absl::Status TakeUsersWithoutHashes(const FollowMember& member, const storage::ReadView& before,
                                    const stelepb::CopiedUsers& users) {
  const auto await_hashes = [](stelepb::FollowPlan* plan) {
    plan->set_awaits_users(true);
    return storage::TakesCopies(*plan);
  };
  STELE_TRY(member.Amend(await_hashes));
  STELE_TRY(ProposeUsers(member, before, users, /*has_hashes=*/false));
  return member.Amend(await_hashes);
}

absl::Status RefreshUsers(const FollowMember& member, std::optional<absl::Duration> limit) {
  const Reader::View before = member.View();
  STELE_TRY_ASSIGN(const auto version, ReadUsersVersion(member, kSourceTimeout));
  if (version.revision != 0 && version.Matches(*before) && before->auth().users().empty() &&
      !before->follow().plan().awaits_users() && before->auth().roles().empty()) {
    return absl::OkStatus();
  }
  const auto copy = member.DownloadCopy("downloading a snapshot for its users", limit);
  STELE_TRY_ASSIGN(const CopyHead head, copy.ok() ? (*copy)->Head() : copy.status());
  if (head.users.revision() < version.revision) {
    return absl::UnavailableError("the snapshot lacks the latest change of users");
  }
  return TakeUsers(member, *before, head.users);
}

absl::Status TakeUsersOfKeptSource(const FollowMember& member) {
  if (!storage::IsFinalizedFor(storage::ApplyRule::kSafeDefaults, *member.View())) {
    return absl::OkStatus();
  }
  STELE_TRY_ASSIGN(const auto version, ReadUsersVersion(member, kSourceTimeout));
  const auto is_current = [wanted = version](const storage::ReadView& view) {
    return wanted.revision <= view.auth().revision() &&
           (!wanted.is_enabled || (view.auth().enabled() && wanted.revision != 0));
  };
  // A forwarded change reaches this cluster a moment after the source.
  if (member.AwaitView(is_current, absl::Milliseconds(300)).ok()) return absl::OkStatus();
  if (!member.Leads()) return absl::UnavailableError("the leader has yet to compare the users");
  return RefreshUsers(member);
}

absl::Status UsersUpkeep::Run(const FollowMember& member) {
  const auto barrier = member.Barrier();
  STELE_TRY_ASSIGN(const auto version,
                   barrier.ok() ? ReadUsersVersion(member, kSourceTimeout) : barrier.status());
  const auto versions = [&] {
    return std::tuple(version.is_enabled, version.revision, member.View()->auth().revision());
  };
  // A forwarded change reaches this cluster a moment after the source.
  const auto matches = [wanted = version](const auto& view) { return wanted.Matches(view); };
  const bool has_changed =
      !member.AwaitView(matches, absl::Milliseconds(200)).ok() && copied_ != versions();
  // A snapshot of a large source may be minutes away.
  if (version.is_enabled && (has_changed || version.revision == 0)) {
    STELE_TRY(member.users->AwaitConfirmed());
  }
  const bool is_copy_due =
      (has_changed && !version.Matches(*member.View())) || member.Plan().awaits_users();
  if (!is_copy_due) return absl::OkStatus();
  STELE_TRY(RefreshUsers(member));
  copied_ = versions();
  return absl::OkStatus();
}

}  // namespace stele::server
