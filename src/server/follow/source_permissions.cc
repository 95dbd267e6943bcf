#include "src/server/follow/source_permissions.h"

#include <algorithm>
#include <utility>

#include "src/server/follow/follow_member.h"

namespace stele::server {
namespace {

using storage::AuthState;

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

authpb::User RemainingUser(const authpb::User& user,
                           const etcdserverpb::AuthUserGetResponse& source) {
  authpb::User remaining = user;
  remaining.clear_roles();
  for (const std::string& role : user.roles()) {
    if (std::ranges::count(source.roles(), role) > 0) remaining.add_roles(role);
  }
  return remaining;
}

// Takes one response for each of `records`.
template <class Record, class Response, class Records>
absl::Status KeepRemaining(const Records& records, const absl::Status& not_found,
                           Record (*remainder)(const Record&, const Response&),
                           std::vector<absl::StatusOr<std::string>>::const_iterator* next,
                           Records* kept) {
  for (const auto& [name, record] : records) {
    const absl::StatusOr<Response> response = Parsed<Response>(*(*next)++);
    if (response.status().message() == not_found.message()) continue;
    if (!response.ok()) return response.status();
    (*kept)[name] = std::make_shared<const Record>(remainder(*record, *response));
  }
  return absl::OkStatus();
}

std::shared_ptr<const AuthState> OnlyUser(const AuthState& copy, const authpb::User& user) {
  AuthState::Roles roles;
  for (const std::string& name : user.roles()) {
    const auto role = copy.roles().find(name);
    if (role != copy.roles().end() && name != storage::kRootName) roles.insert(*role);
  }
  return std::make_shared<const AuthState>(copy.enabled(), copy.revision(),
                                           AuthState::Users{*copy.users().find(user.name())},
                                           std::move(roles));
}

}  // namespace

std::vector<SourceCall> PermissionCalls(const AuthState& copy, absl::Duration timeout) {
  std::vector<SourceCall> calls;
  const auto add = [&](const char* path, const std::string& name) {
    etcdserverpb::AuthUserGetRequest request;  // that of RoleGet has the same form
    request.set_name(name);
    calls.push_back({path, request.SerializeAsString(), timeout});
  };
  for (const auto& [name, role] : copy.roles()) add("/etcdserverpb.Auth/RoleGet", name);
  for (const auto& [name, user] : copy.users()) add("/etcdserverpb.Auth/UserGet", name);
  return calls;
}

absl::StatusOr<std::shared_ptr<const AuthState>> RemainingPermissions(
    const AuthState& copy, const std::vector<absl::StatusOr<std::string>>& responses) {
  auto next = responses.begin();
  AuthState::Roles roles;
  AuthState::Users users;
  absl::Status status =
      KeepRemaining(copy.roles(), storage::RoleNotFoundError(), RemainingRole, &next, &roles);
  if (status.ok()) {
    status =
        KeepRemaining(copy.users(), storage::UserNotFoundError(), RemainingUser, &next, &users);
  }
  if (!status.ok()) return status;
  return std::make_shared<const AuthState>(copy.enabled(), copy.revision(), std::move(users),
                                           std::move(roles));
}

void SourcePermissions::Ask(const AuthState& copy, const authpb::User& user, Done done) {
  std::unique_lock lock(mutex_);
  const auto [next, is_idle] = next_.try_emplace(user.name());
  // The oldest copy of a round would lack what was granted before a later request.
  if (next->second.copy == nullptr || next->second.copy->revision() < copy.revision()) {
    next->second.copy = OnlyUser(copy, user);
  }
  next->second.waiting.push_back(std::move(done));
  lock.unlock();
  if (is_idle) BeginRound(user.name());
}

void SourcePermissions::BeginRound(const std::string& user) {
  std::unique_lock lock(mutex_);
  const auto round = std::make_shared<Round>(std::exchange(next_.at(user), {}));
  if (round->waiting.empty()) {
    next_.erase(user);
    return;
  }
  std::vector<SourceCall> calls = PermissionCalls(*round->copy, timeout_);
  round->responses.resize(calls.size());
  round->missing = calls.size();
  lock.unlock();
  for (std::size_t i = 0; i < calls.size(); ++i) {
    source_.Call(std::move(calls[i]), [this, user, round, i](absl::StatusOr<std::string> bytes) {
      std::unique_lock ended(mutex_);
      round->responses[i] = std::move(bytes);
      const bool is_last = --round->missing == 0;
      ended.unlock();
      if (is_last) EndRound(user, *round);
    });
  }
}

void SourcePermissions::EndRound(const std::string& user, const Round& round) {
  const auto remaining = RemainingPermissions(*round.copy, round.responses);
  for (const Done& done : round.waiting) done(remaining);
  BeginRound(user);
}

}  // namespace stele::server
