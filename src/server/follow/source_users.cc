#include "src/server/follow/source_users.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/server/follow/source_metrics.h"
#include "src/server/follow/users_check.h"
#include "src/storage/auth/auth_errors.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

// The pace of snapshots while the source does not tell whether its users have changed.
constexpr std::uint64_t kBlindBytesPerSecond = 200'000;
constexpr absl::Duration kBlindPauseMin = absl::Seconds(10);

absl::Status ProposeUsers(const FollowMember& member, const storage::ReadView& before,
                          const stelepb::CopiedUsers& users) {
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
  STELE_TRY(ProposeUsers(member, before, users));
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
  STELE_TRY(ProposeUsers(member, before, users));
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

absl::Status UsersUpkeep::Run(const FollowMember& member) {
  const absl::Duration began = member.Now();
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
  const bool may_have_changed = version.is_enabled && version.revision == 0;
  // A snapshot of a large source may be minutes away.
  if ((has_changed && version.is_enabled) || (may_have_changed && began >= blind_check_due_)) {
    const Reader::View view = member.View();
    const storage::AuthState& auth = view->auth();
    blind_check_due_ = began + absl::Seconds(5) +
                       absl::Milliseconds(50 * (auth.users().size() + auth.roles().size()));
    STELE_TRY(member.users->AwaitConfirmed());
  }
  const bool is_copy_due = (has_changed && !version.Matches(*member.View())) ||
                           member.Plan().awaits_users() ||
                           (may_have_changed && began >= blind_copy_due_);
  if (!is_copy_due) return absl::OkStatus();
  STELE_TRY(RefreshUsers(member));
  copied_ = versions();
  const absl::Duration pause =
      absl::Seconds(member.replica.facts->store_bytes() / kBlindBytesPerSecond);
  blind_copy_due_ = began + std::clamp(pause, kBlindPauseMin, absl::Minutes(10));
  return absl::OkStatus();
}

}  // namespace stele::server
