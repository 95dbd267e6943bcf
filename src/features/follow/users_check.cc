#include "src/features/follow/users_check.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "src/base/status_macros.h"
#include "src/features/follow/source_metrics.h"
#include "src/raft/check.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/awaited.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

constexpr absl::Duration kCheckTimeout = absl::Seconds(2);
constexpr std::uint64_t kEntriesPerSecond = 200;
constexpr std::uint64_t kEntriesPerMetricsPage = 10;  // which cost etcd about as much
constexpr std::int64_t kQuickSnapshotBytes = 100'000'000;
constexpr int kCheckAttemptsMax = 4;

// The responses to UserGet or RoleGet, whose requests have the same form.
template <class Response, class Names>
absl::StatusOr<std::vector<Response>> GetEach(const FollowMember& member, const char* path,
                                              const Names& names) {
  std::vector<SourceCall> calls;
  for (const std::string& name : names) {
    etcdserverpb::AuthUserGetRequest request;
    request.set_name(name);
    calls.push_back({path, request.SerializeAsString(), kCheckTimeout});
  }
  std::vector<Response> responses;
  for (const absl::StatusOr<std::string>& bytes : member.CallAll(std::move(calls))) {
    absl::StatusOr<Response> response = Parsed<Response>(bytes);
    const bool is_deleted = bytes.status().message() == storage::UserNotFoundError().message() ||
                            bytes.status().message() == storage::RoleNotFoundError().message();
    if (!response.ok()) return is_deleted ? storage::FollowStateChangedError() : response.status();
    responses.push_back(*std::move(response));
  }
  return responses;
}

absl::Status ReadRoles(const FollowMember& member, const storage::AuthState& copy,
                       stelepb::CopiedUsers* source) {
  STELE_TRY_ASSIGN(const auto list, member.Call<etcdserverpb::AuthRoleListResponse>(
                                        {"/etcdserverpb.Auth/RoleList", "", kCheckTimeout}));
  STELE_TRY_ASSIGN(const auto roles, GetEach<etcdserverpb::AuthRoleGetResponse>(
                                         member, "/etcdserverpb.Auth/RoleGet", list.roles()));
  auto response = roles.begin();
  for (const std::string& name : list.roles()) {
    authpb::Role& role = *source->add_roles();
    *role.mutable_keypermission() = (response++)->perm();
    // RoleGet makes up the permissions of root.
    const authpb::Role* const known = copy.FindRole(name);
    if (name == storage::kRootName) role = known == nullptr ? authpb::Role() : *known;
    role.set_name(name);
  }
  return absl::OkStatus();
}

// The users keep the hashes of `copy`.
absl::Status ReadUsers(const FollowMember& member, const storage::AuthState& copy,
                       stelepb::CopiedUsers* source) {
  STELE_TRY_ASSIGN(const auto list, member.Call<etcdserverpb::AuthUserListResponse>(
                                        {"/etcdserverpb.Auth/UserList", "", kCheckTimeout}));
  STELE_TRY_ASSIGN(const auto users, GetEach<etcdserverpb::AuthUserGetResponse>(
                                         member, "/etcdserverpb.Auth/UserGet", list.users()));
  auto response = users.begin();
  for (const std::string& name : list.users()) {
    authpb::User& user = *source->add_users();
    if (const authpb::User* const known = copy.FindUser(name)) user = *known;
    user.set_name(name);
    *user.mutable_roles() = (response++)->roles();
  }
  return absl::OkStatus();
}

bool IsSmall(const FollowMember& member) {
  const auto status = member.SourceStatus(kCheckTimeout);
  return status.ok() && status->dbsize() <= kQuickSnapshotBytes;
}

// Whether every member of the source answers at an endpoint, and is newer than etcd 3.4.
bool HasOnlyNewerMembers(const FollowMember& member) {
  std::set<std::uint64_t> newer;
  for (int i = 0; i < std::ssize(member.source->endpoints()); ++i) {
    const auto status = member.Call<etcdserverpb::StatusResponse>(
        {"/etcdserverpb.Maintenance/Status", "", kCheckTimeout, i});
    if (status.ok() && !status->version().starts_with("3.4.")) {
      newer.insert(status->header().member_id());
    }
  }
  const auto listed = member.Call<etcdserverpb::MemberListResponse>(
      {"/etcdserverpb.Cluster/MemberList", "", kCheckTimeout});
  return listed.ok() && std::ranges::all_of(listed->members(), [&newer](const auto& each) {
           return newer.contains(each.id());
         });
}

}  // namespace

UsersCheck::UsersCheck(const FollowMember* member)
    : member_(*member),
      has_password_(member->source->Login().password.has_value()),
      pace_(kEntriesPerSecond, member->Now()) {}

void UsersCheck::Confirm(Done done) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return done(UnreachableError(std::string(StoppedError().message())));
  }
  waiting_.push_back(std::move(done));
  if (task_ == nullptr) {
    const auto run = [this] {
      RunRound();
      return absl::OkStatus();
    };
    task_ = std::make_unique<RepeatingTask>(member_.replica.host, "follow: confirm the users",
                                            absl::Minutes(1), run, "follow-check");
  }
  task_->Wake();
}

absl::Status UsersCheck::AwaitConfirmed() {
  const Awaited<absl::Status> outcome(member_.replica.host);
  Confirm([outcome](const absl::Status& status) { outcome.Set(status); });
  return outcome.WaitFor(absl::Minutes(1)).value_or(TimeoutError());
}

absl::Status UsersCheck::AwaitConfirmedFor(std::int64_t revision) {
  const bool is_due = revision > confirmed_revision_ && IsNeeded(*member_.View());
  return is_due ? AwaitConfirmed() : absl::OkStatus();
}

void UsersCheck::Stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  std::unique_ptr<RepeatingTask> task = std::move(task_);
  const std::vector<Done> waiting = std::exchange(waiting_, {});
  lock.unlock();
  task.reset();
  for (const Done& done : waiting) Confirm(done);
}

void UsersCheck::RunRound() {
  const absl::Duration pause = pace_.Wait(member_.Now());
  if (pause > absl::ZeroDuration()) member_.replica.host->Sleep(pause);
  std::unique_lock lock(mutex_);
  const std::vector<Done> waiting = std::exchange(waiting_, {});
  lock.unlock();
  if (waiting.empty()) return;
  absl::Status status = storage::FollowStateChangedError();
  for (int i = 0; i < kCheckAttemptsMax && status == storage::FollowStateChangedError(); ++i) {
    status = Compare();
  }
  for (const Done& done : waiting) done(status);
}

// Members of etcd 3.4 crash at an AuthStatus in their log. The version of the cluster is that of
// its oldest member, which is at most one minor release behind the others.
bool UsersCheck::KnowsAuthStatus() {
  if (member_.Now() - release_read_at_ < absl::Seconds(10)) return knows_auth_status_;
  const auto status = member_.SourceStatus(kCheckTimeout);
  if (!status.ok()) return false;
  release_read_at_ = member_.Now();
  const bool knew_it = std::exchange(knows_auth_status_, !status->version().starts_with("3.4."));
  if (status->version().starts_with("3.5.")) {
    const std::string page = member_.source->MetricsPage(kAnyEndpoint, kCheckTimeout).value_or("");
    knows_auth_status_ = page.empty() ? knew_it || HasOnlyNewerMembers(member_)
                                      : SumOfMetric(page, "etcd_cluster_version", "=\"3.5") > 0;
  }
  return knows_auth_status_;
}

// `revision` becomes that of the source's keys at a moment that is not later.
absl::StatusOr<UsersVersion> UsersCheck::ReadVersion(std::int64_t* revision) {
  const bool is_etcd = FollowsEtcd(member_.Plan());
  // Without authentication, etcd is asked in a way that adds nothing to its log.
  if (is_etcd && !member_.View()->auth().enabled()) {
    pace_.OnTaken(1);
    STELE_TRY_ASSIGN(const auto barrier, member_.Barrier(kCheckTimeout));
    *revision = barrier.revision();
    STELE_TRY_ASSIGN(const bool is_on, IsSourceAuthOn(member_, kCheckTimeout));
    if (!is_on) return UsersVersion{};
  }
  if (!is_etcd || KnowsAuthStatus()) {
    pace_.OnTaken(is_etcd ? 1 : 0);
    STELE_TRY_ASSIGN(const auto status, member_.Call<etcdserverpb::AuthStatusResponse>(
                                            {.path = "/etcdserverpb.Auth/AuthStatus",
                                             .request = "",
                                             .timeout = kCheckTimeout,
                                             .is_known_to_all = true}));
    *revision = status.header().revision();
    return UsersVersion{status.enabled(), status.authrevision()};
  }
  pace_.OnTaken(1 + kEntriesPerMetricsPage);
  STELE_TRY_ASSIGN(const auto barrier, member_.Barrier(kCheckTimeout));
  *revision = barrier.revision();
  STELE_TRY_ASSIGN(const auto version, ReadUsersVersion(member_, kCheckTimeout));
  if (version.revision != 0) return version;
  STELE_TRY_ASSIGN(const bool is_on, IsSourceAuthOn(member_, kCheckTimeout));
  if (!is_on) return UsersVersion{};
  return absl::UnavailableError(
      "nothing is copied or forwarded, because the source does not tell when a password changes. "
      "Give --follow the client URLs of all its members, which for etcd 3.4 must serve /metrics");
}

absl::Status UsersCheck::Compare() {
  std::int64_t revision = 0;
  STELE_TRY_ASSIGN(const UsersVersion version, ReadVersion(&revision));
  const auto has_it = [wanted = version](const storage::ReadView& view) {
    return view.auth().enabled() && view.auth().revision() >= wanted.revision;
  };
  // A forwarded change reaches this cluster a moment after the source.
  const bool is_current = !version.is_enabled || has_it(*member_.View()) ||
                          member_.AwaitView(has_it, absl::Milliseconds(300)).ok();
  if (!is_current) STELE_TRY(TakeChanges(*member_.View(), version));
  confirmed_revision_ = revision;
  return absl::OkStatus();
}

// A snapshot shows whose password has changed. Without one, apply ends all tokens unless the other
// changes explain the new revision.
absl::Status UsersCheck::TakeChanges(const storage::ReadView& before, const UsersVersion& version) {
  if (IsSmall(member_)) {
    absl::Status copied = RefreshUsers(member_, kCheckTimeout);
    if (copied.ok() || copied == storage::FollowStateChangedError()) return copied;
  }
  const storage::AuthState& copy = before.auth();
  stelepb::CopiedUsers users;
  STELE_TRY(ReadRoles(member_, copy, &users));
  STELE_TRY(ReadUsers(member_, copy, &users));
  std::int64_t revision = 0;
  STELE_TRY_ASSIGN(const UsersVersion after, ReadVersion(&revision));
  if (after.revision != version.revision) return storage::FollowStateChangedError();
  users.set_enabled(true);
  // Open watches are checked again when the revision changes.
  users.set_revision(version.revision);
  return TakeUsersWithoutHashes(member_, before, users);
}

void UsersCheck::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK_IMPLIES(!waiting_.empty(), task_ != nullptr);
  STELE_CHECK_IMPLIES(is_stopped_, task_ == nullptr);
}

}  // namespace stele::server
