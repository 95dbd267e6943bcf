#include "src/storage/auth/auth_state.h"

#include <algorithm>
#include <utility>

#include "src/storage/auth/auth_errors.h"

namespace stele::storage {

namespace {

bool IsServer(const stelepb::Caller& caller) { return caller.server(); }

}  // namespace

const authpb::User* AuthState::FindUser(std::string_view name) const {
  const auto user = users_.find(name);
  return user == users_.end() ? nullptr : user->second.get();
}

const authpb::Role* AuthState::FindRole(std::string_view name) const {
  const auto role = roles_.find(name);
  return role == roles_.end() ? nullptr : role->second.get();
}

bool AuthState::HasRole(const authpb::User& user, std::string_view role) {
  return std::find(user.roles().begin(), user.roles().end(), role) != user.roles().end();
}

absl::Status AuthState::CheckUser(const stelepb::Caller& caller) const {
  if (!enabled_ || IsServer(caller)) return absl::OkStatus();
  if (caller.user().empty()) return UserEmptyError();
  return FindUser(caller.user()) == nullptr ? PermissionDeniedError() : absl::OkStatus();
}

absl::Status AuthState::CheckRoot(const stelepb::Caller& caller) const {
  if (!enabled_ || IsServer(caller)) return absl::OkStatus();
  if (absl::Status somebody = CheckUser(caller); !somebody.ok()) return somebody;
  return HasRole(*FindUser(caller.user()), kRootName) ? absl::OkStatus() : PermissionDeniedError();
}

absl::Status AuthState::CheckKeys(const stelepb::Caller& caller,
                                  std::span<const KeyNeed> needs) const {
  if (!enabled_ || IsServer(caller)) return absl::OkStatus();
  if (caller.user().empty()) return UserEmptyError();
  if (caller.auth_revision() < revision_) return AuthOldRevisionError();
  const authpb::User* user = FindUser(caller.user());
  if (user == nullptr) return PermissionDeniedError();
  if (HasRole(*user, kRootName)) return absl::OkStatus();
  const std::shared_ptr<const Permissions> permissions = PermissionsOf(*user);
  for (const KeyNeed& need : needs) {
    const KeySet& allowed =
        need.access == KeyAccess::kRead ? permissions->read : permissions->write;
    if (!allowed.Covers(need.key, need.range_end)) return PermissionDeniedError();
  }
  return absl::OkStatus();
}

std::optional<std::string> AuthState::FirstDenied(const stelepb::Caller& caller, KeyAccess access,
                                                  std::string key) const {
  const std::shared_ptr<const Permissions> permissions = PermissionsOf(*FindUser(caller.user()));
  return (access == KeyAccess::kRead ? permissions->read : permissions->write)
      .FirstOutside(std::move(key));
}

std::shared_ptr<const AuthState::Permissions> AuthState::PermissionsOf(
    const authpb::User& user) const {
  const std::lock_guard lock(mutex_);
  std::shared_ptr<const Permissions>& known = permissions_[user.name()];
  if (known != nullptr) return known;
  auto permissions = std::make_shared<Permissions>();
  for (const std::string& name : user.roles()) {
    const authpb::Role* role = FindRole(name);
    if (role == nullptr) continue;
    for (const authpb::Permission& each : role->keypermission()) {
      const bool reads = each.permtype() != authpb::Permission::WRITE;
      const bool writes = each.permtype() != authpb::Permission::READ;
      if (reads) permissions->read.Add(each.key(), each.range_end());
      if (writes) permissions->write.Add(each.key(), each.range_end());
    }
  }
  known = std::move(permissions);
  return known;
}

}  // namespace stele::storage
