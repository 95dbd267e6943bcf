#include "src/features/follow/source_rules.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "src/features/follow/fence.h"
#include "src/server/api/validate.h"

namespace stele::server {
namespace {

template <class... Relations>
constexpr unsigned While(Relations... relations) {
  return ((1U << static_cast<unsigned>(relations)) | ...);
}

constexpr unsigned kInEveryState = ~0U;
constexpr unsigned kWhileForwarding = While(Relation::kFollowing, Relation::kPromoting);
constexpr unsigned kWhileKeeping = While(Relation::kKeeping);
constexpr unsigned kFromPromotion =
    kWhileKeeping | While(Relation::kPromoting, Relation::kReplacing);

struct CallRule {
  std::string_view action;
  unsigned by_itself = 0;
  unsigned for_client = 0;
};

// etcd puts every call of Auth and Alarm into its Raft log, also those that only read.
constexpr auto kCallRules = std::to_array<CallRule>({
    {"read", kInEveryState},
    {"Status", kInEveryState},
    {"MemberList", kInEveryState},
    {"HashKV", kInEveryState},
    {"LeaseLeases", kInEveryState},
    {"LeaseTimeToLive", kInEveryState, kInEveryState},
    {"Authenticate", kInEveryState},
    {"ListSettings", kInEveryState},
    {"UserGet", kInEveryState},
    {"RoleGet", kInEveryState},
    {"UserList", kInEveryState},
    {"RoleList", kInEveryState},
    {"Put", 0, kWhileForwarding},
    {"DeleteRange", 0, kWhileForwarding},
    {"Txn", kWhileKeeping, kWhileForwarding},
    {"Compact", kWhileKeeping, kWhileForwarding},
    {"LeaseRevoke", kWhileKeeping, kWhileForwarding},
    {"LeaseGrant", kWhileKeeping | While(Relation::kPromoting), kWhileForwarding},
    {"LeaseKeepAlive", kWhileKeeping | While(Relation::kPromoting), kWhileForwarding},
    {"change users", 0, kWhileForwarding | kWhileKeeping},
    {"freeze", kFromPromotion},
    {"undo a promotion", kFromPromotion | kWhileForwarding},
});

template <class Request>
Request RequestIn(const SourceCall& call) {
  Request request;
  request.ParseFromString(call.request);
  return request;
}

// The method's name, unless its effect depends on the request.
std::string ActionOf(const SourceCall& call, bool is_source_stele) {
  std::string method = call.path.substr(call.path.rfind('/') + 1);
  if (call.is_for_client) {
    return call.path.starts_with("/etcdserverpb.Auth/") ? "change users" : method;
  }
  if ((method == "Txn" && NatureOf(RequestIn<etcdserverpb::TxnRequest>(call)).read_only) ||
      (method == "AuthStatus" && (is_source_stele || call.is_known_to_all))) {
    return "read";
  }
  if (method == "LeaseRevoke" &&
      IsKeeperMark(RequestIn<etcdserverpb::LeaseRevokeRequest>(call).id())) {
    return "undo a promotion";
  }
  if (method == "Alarm") {
    const auto action = RequestIn<etcdserverpb::AlarmRequest>(call).action();
    return action == etcdserverpb::AlarmRequest::DEACTIVATE ? "undo a promotion" : "freeze";
  }
  if (method != "Follow") return method;
  const auto action = RequestIn<stelepb::FollowRequest>(call).action();
  if (action == stelepb::FollowRequest::STATUS) return "read";
  return action == stelepb::FollowRequest::RELEASE ? "undo a promotion" : "freeze";
}

}  // namespace

Relation RelationOf(const stelepb::FollowPlan& plan, bool is_read_only) {
  using stelepb::FollowPlan;
  if (is_read_only || plan.is_finished() || plan.phase() == FollowPlan::ALONE ||
      plan.phase() == FollowPlan::DEMOTED) {
    return Relation::kObserving;
  }
  if (plan.keeps_source()) return Relation::kKeeping;
  if (plan.phase() == FollowPlan::PROMOTED) return Relation::kReplacing;
  return plan.request().action() == stelepb::FollowRequest::PROMOTE ? Relation::kPromoting
                                                                    : Relation::kFollowing;
}

bool IsAllowedCall(const SourceCall& call, Relation relation, bool is_source_stele) {
  const auto* const rule =
      std::ranges::find(kCallRules, ActionOf(call, is_source_stele), &CallRule::action);
  return rule != kCallRules.end() &&
         ((call.is_for_client ? rule->for_client : rule->by_itself) & While(relation)) != 0;
}

absl::Status CheckKeepsLogin(const SourceCall& call, const SourceLogin& login,
                             const storage::AuthState& auth) {
  const auto has_root_role = [&auth](std::string_view name) {
    const authpb::User* const user = auth.FindUser(name);
    return user != nullptr && storage::AuthState::HasRole(*user, storage::kRootName);
  };
  // The source has its own errors for changes that leave it without the user root.
  const bool may_lose_role = login.user != storage::kRootName;
  bool locks_out = false;
  const char* remedy =
      "restart the members here with a --follow-user or --follow-cert that will have the root role";
  if (!auth.enabled()) {
    locks_out = call.path.ends_with("/AuthEnable") && has_root_role(storage::kRootName) &&
                !has_root_role(login.user);
  } else if (call.path.ends_with("/UserDelete") && may_lose_role) {
    locks_out = RequestIn<etcdserverpb::AuthUserDeleteRequest>(call).name() == login.user;
  } else if (call.path.ends_with("/UserRevokeRole") && may_lose_role) {
    const auto request = RequestIn<etcdserverpb::AuthUserRevokeRoleRequest>(call);
    locks_out = request.name() == login.user && request.role() == storage::kRootName;
  } else if (call.path.ends_with("/UserChangePassword") && login.password) {
    const auto request = RequestIn<etcdserverpb::AuthUserChangePasswordRequest>(call);
    locks_out = request.name() == login.user && request.password() != *login.password;
    remedy = "write the new password to the --follow-password-file of every member here";
  }
  if (!locks_out) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("stele: this change would lock this cluster out of its source; first ", remedy));
}

absl::Duration SnapshotBudget::Delay(absl::Duration now) const {
  return std::max(paid_at_ - 2 * last_price_ - now, absl::ZeroDuration());
}

void SnapshotBudget::Spend(std::uint64_t bytes, absl::Duration now) {
  constexpr double kBytesPerSecond = 2e6;
  const absl::Duration price =
      std::clamp(absl::Seconds(static_cast<double>(bytes) / kBytesPerSecond), absl::Seconds(1),
                 absl::Minutes(5));
  // A download that broke off early says nothing about the size.
  last_price_ = paid_at_ > now ? std::max(last_price_, price) : price;
  paid_at_ = std::max(paid_at_, now) + price;
}

bool CatchesUpBySnapshot(std::int64_t behind, std::int64_t source_bytes,
                         std::int64_t behind_before) {
  constexpr std::int64_t kAlwaysWatched = 5'000;
  constexpr std::int64_t kNeverWatched = 20'000;
  // Snapshots that take as long as the source needs for that many revisions would never end.
  if (behind <= kAlwaysWatched || (behind_before > 0 && behind > behind_before / 2)) return false;
  return behind > kNeverWatched || behind * behind > source_bytes;
}

}  // namespace stele::server
