#include "src/server/follow/source_users.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "src/pki/setting_names.h"
#include "src/server/follow/source_metrics.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {
namespace {

// The pace of snapshots while the source does not tell whether its users have changed.
constexpr std::uint64_t kBlindBytesPerSecond = 200'000;
constexpr absl::Duration kBlindPauseMin = absl::Seconds(10);

// The responses to UserGet or RoleGet, whose requests have the same form, by name.
template <class Response, class Records>
absl::StatusOr<std::map<std::string, Response>> GetAtSource(const FollowMember& member,
                                                            const char* path,
                                                            const Records& records,
                                                            const absl::Status& not_found) {
  std::vector<SourceCall> calls;
  for (const auto& [name, record] : records) {
    etcdserverpb::AuthUserGetRequest request;
    request.set_name(name);
    calls.push_back({path, request.SerializeAsString()});
  }
  std::map<std::string, Response> found;
  auto record = records.begin();
  for (const absl::StatusOr<std::string>& bytes : member.CallAll(std::move(calls))) {
    const std::string& name = (record++)->first;
    if (bytes.status().message() == not_found.message()) continue;
    absl::StatusOr<Response> response = Parsed<Response>(bytes);
    if (!response.ok()) return response.status();
    found[name] = *std::move(response);
  }
  return found;
}

// `role` with only those of its key ranges that the source still grants.
authpb::Role RemainingRole(const authpb::Role& role,
                           const etcdserverpb::AuthRoleGetResponse& source) {
  if (role.name() == storage::kRootName) return role;  // RoleGet makes up its permissions
  authpb::Role remaining;
  remaining.set_name(role.name());
  for (const authpb::Permission& ours : role.keypermission()) {
    const authpb::Permission* match = nullptr;
    for (const authpb::Permission& theirs : source.perm()) {
      if (theirs.key() != ours.key() || theirs.range_end() != ours.range_end()) continue;
      // etcd can list a range twice.
      if (match == nullptr || theirs.permtype() == ours.permtype()) match = &theirs;
    }
    if (match != nullptr) *remaining.add_keypermission() = *match;
  }
  return remaining;
}

// Removes the users, roles and permissions that the source has lost, and returns whether there were
// any. New ones wait for a snapshot, because they may belong with a new password.
absl::StatusOr<bool> WithdrawRights(const FollowMember& member) {
  const Reader::View before = member.View();
  const storage::AuthState& auth = before->auth();
  const auto roles = GetAtSource<etcdserverpb::AuthRoleGetResponse>(
      member, "/etcdserverpb.Auth/RoleGet", auth.roles(), storage::RoleNotFoundError());
  if (!roles.ok()) return roles.status();
  const auto users = GetAtSource<etcdserverpb::AuthUserGetResponse>(
      member, "/etcdserverpb.Auth/UserGet", auth.users(), storage::UserNotFoundError());
  if (!users.ok()) return users.status();
  stelepb::CopiedUsers remaining;
  bool differs = users->size() != auth.users().size() || roles->size() != auth.roles().size();
  for (const auto& [name, source] : *roles) {
    const authpb::Role& role = *remaining.add_roles() = RemainingRole(*auth.FindRole(name), source);
    differs |= role.SerializeAsString() != auth.FindRole(name)->SerializeAsString();
  }
  for (const auto& [name, source] : *users) {
    const authpb::User& ours = *auth.FindUser(name);
    authpb::User& user = *remaining.add_users() = ours;
    user.clear_roles();
    for (const std::string& role : source.roles()) {
      if (storage::AuthState::HasRole(ours, role)) user.add_roles(role);
    }
    differs |= user.roles_size() != ours.roles_size();
  }
  if (!differs) return false;
  remaining.set_enabled(auth.enabled());
  remaining.set_revision(auth.revision() + 1);  // so that open watches are checked again
  if (absl::Status status = TakeUsers(member, *before, remaining); !status.ok()) return status;
  return true;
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
  const absl::Status login =
      member.CallAll({{"/etcdserverpb.Auth/Authenticate", "", timeout}}).front().status();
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

// A snapshot of a large source may be minutes away. Asking for each user is quick, but etcd puts
// those calls into its log, so it gets fewer than 20 a second on average.
absl::Status UsersUpkeep::WithdrawIfLarge(const FollowMember& member) {
  const Reader::View view = member.View();
  if (!view->auth().enabled() || member.Now() < rights_due_) return absl::OkStatus();
  const auto source = member.SourceStatus();
  if (!source.ok()) return source.status();
  const std::uint64_t bytes =
      std::max(static_cast<std::uint64_t>(source->dbsize()), member.replica.facts->store_bytes());
  if (absl::Seconds(bytes / kBlindBytesPerSecond) <= kBlindPauseMin) return absl::OkStatus();
  const std::size_t calls = view->auth().users().size() + view->auth().roles().size();
  rights_due_ = member.Now() + absl::Seconds(5) + absl::Milliseconds(50 * calls);
  const absl::StatusOr<bool> has_withdrawn = WithdrawRights(member);
  is_copy_due_ |= has_withdrawn.value_or(false);
  return has_withdrawn.status();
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
  is_copy_due_ |= has_changed || (may_have_changed && began >= blind_copy_due_);
  if (!is_copy_due_ && !may_have_changed) return absl::OkStatus();
  absl::Status withdrawn = WithdrawIfLarge(member);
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
