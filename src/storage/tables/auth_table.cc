#include "src/storage/tables/auth_table.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/raft/check.h"
#include "src/storage/auth/auth_errors.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

namespace pb = etcdserverpb;

namespace {

std::string RecordKey(char table, std::string_view name) {
  return absl::StrCat(std::string(1, table), std::string(name));
}

// Reads a table of records that carry their own name.
template <class Record, class Map>
absl::Status ReadTable(const EngineSnapshot& snapshot, char table, Map* records) {
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(Family::kMeta, TableEnd(table));
  for (iterator->Seek(std::string(1, table)); iterator->Valid(); iterator->Next()) {
    auto record = std::make_shared<Record>();
    const std::string_view bytes = iterator->value();
    if (!record->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return DamagedRecord("user or role");
    }
    std::string name = record->name();
    records->emplace(std::move(name), std::move(record));
  }
  return iterator->status();
}

// Permissions are kept sorted by key, as etcd lists them.
void SortByKey(authpb::Role* role) {
  std::stable_sort(role->mutable_keypermission()->begin(), role->mutable_keypermission()->end(),
                   [](const auto& a, const auto& b) { return a.key() < b.key(); });
}

bool NamesKeys(const authpb::Permission& permission) {
  if (permission.key().empty()) return false;
  const std::string& end = permission.range_end();
  return end.empty() || end == std::string(1, '\0') || permission.key() < end;
}

}  // namespace

// What a command makes of the state; null stands for a record that goes.
struct AuthTable::Draft {
  explicit Draft(const AuthState& before) : enabled(before.enabled()) {}

  void Put(authpb::User user) {
    std::string name = user.name();
    users[std::move(name)] = std::make_shared<const authpb::User>(std::move(user));
  }
  void Put(authpb::Role role) {
    std::string name = role.name();
    roles[std::move(name)] = std::make_shared<const authpb::Role>(std::move(role));
  }

  bool enabled;
  bool bumps_revision = true;
  AuthState::Users users;
  AuthState::Roles roles;
};

absl::Status AuthTable::Open(const EngineSnapshot& snapshot) {
  absl::StatusOr<std::optional<std::string>> bytes = snapshot.Get(Family::kMeta, kAuthKey);
  if (!bytes.ok()) return bytes.status();
  stelepb::AuthRecord record;
  record.set_revision(AuthState().revision());
  if (*bytes && !record.ParseFromString(**bytes)) return DamagedRecord("authentication");
  AuthState::Users users;
  AuthState::Roles roles;
  absl::Status read = ReadTable<authpb::User>(snapshot, kUserTable, &users);
  if (read.ok()) read = ReadTable<authpb::Role>(snapshot, kRoleTable, &roles);
  if (!read.ok()) return read;
  state_ = std::make_shared<const AuthState>(record.enabled(), record.revision(), std::move(users),
                                             std::move(roles));
  return absl::OkStatus();
}

absl::Status AuthTable::Apply(const stelepb::AuthChange& change, WriteBatch* batch) {
  if (change.has_token_grant()) return CheckTokenGrant(change.token_grant());
  Draft draft(*state_);
  if (absl::Status refused = Change(change, &draft); !refused.ok()) return refused;
  const bool changes_nothing =
      draft.users.empty() && draft.roles.empty() && draft.enabled == state_->enabled();
  if (!changes_nothing) Commit(draft, state_->revision() + (draft.bumps_revision ? 1 : 0), batch);
  return absl::OkStatus();
}

void AuthTable::Replace(const stelepb::CopiedUsers& copied, WriteBatch* batch) {
  Draft draft(*state_);
  draft.enabled = copied.enabled();
  for (const auto& [name, user] : state_->users()) draft.users[name] = nullptr;
  for (const auto& [name, role] : state_->roles()) draft.roles[name] = nullptr;
  for (authpb::User user : copied.users()) {
    std::sort(user.mutable_roles()->begin(), user.mutable_roles()->end());
    draft.Put(std::move(user));
  }
  for (authpb::Role role : copied.roles()) {
    SortByKey(&role);
    draft.Put(std::move(role));
  }
  Commit(draft, copied.revision(), batch);
}

void AuthTable::Commit(const Draft& draft, std::uint64_t revision, WriteBatch* batch) {
  AuthState::Users users = state_->users();
  AuthState::Roles roles = state_->roles();
  const auto write = [&](char table, const std::string& name, const auto& record, auto* records) {
    const std::string key = RecordKey(table, name);
    absl::StrAppend(&written_, key.size(), ":", key);
    if (record == nullptr) {
      records->erase(name);
      return batch->Delete(Family::kMeta, key);
    }
    const std::string bytes = record->SerializeAsString();
    absl::StrAppend(&written_, bytes.size(), ":", bytes);
    batch->Put(Family::kMeta, key, bytes);
    (*records)[name] = record;
  };
  for (const auto& [name, user] : draft.users) write(kUserTable, name, user, &users);
  for (const auto& [name, role] : draft.roles) write(kRoleTable, name, role, &roles);
  stelepb::AuthRecord record;
  record.set_enabled(draft.enabled);
  record.set_revision(revision);
  batch->Put(Family::kMeta, kAuthKey, record.SerializeAsString());
  absl::StrAppend(&written_, "auth ", record.enabled(), " ", record.revision());
  state_ = std::make_shared<const AuthState>(record.enabled(), record.revision(), std::move(users),
                                             std::move(roles));
}

absl::Status AuthTable::Change(const stelepb::AuthChange& change, Draft* draft) const {
  switch (change.change_case()) {
    case stelepb::AuthChange::kEnable:
      return Enable(draft);
    case stelepb::AuthChange::kDisable:
      draft->enabled = false;
      return absl::OkStatus();
    case stelepb::AuthChange::kUserAdd:
      return AddUser(change.user_add(), draft);
    case stelepb::AuthChange::kUserDelete:
      return DeleteUser(change.user_delete().name(), draft);
    case stelepb::AuthChange::kPasswordChange:
      return ChangePassword(change.password_change(), draft);
    case stelepb::AuthChange::kUserGrantRole:
      return GrantRole(change.user_grant_role(), draft);
    case stelepb::AuthChange::kUserRevokeRole:
      return RevokeRole(change.user_revoke_role(), draft);
    case stelepb::AuthChange::kRoleAdd:
      return AddRole(change.role_add().name(), draft);
    case stelepb::AuthChange::kRoleDelete:
      return DeleteRole(change.role_delete().role(), draft);
    case stelepb::AuthChange::kRoleGrantPermission:
      return GrantPermission(change.role_grant_permission(), draft);
    case stelepb::AuthChange::kRoleRevokePermission:
      return RevokePermission(change.role_revoke_permission(), draft);
    case stelepb::AuthChange::kTokenGrant:
    case stelepb::AuthChange::CHANGE_NOT_SET:
      break;
  }
  STELE_CHECK(false);
}

absl::Status AuthTable::Enable(Draft* draft) const {
  const authpb::User* root = state_->FindUser(kRootName);
  if (root == nullptr) return RootUserNotExistError();
  if (!AuthState::HasRole(*root, kRootName)) return RootRoleNotExistError();
  draft->enabled = true;
  draft->bumps_revision = false;  // etcd's clients see this number
  return absl::OkStatus();
}

absl::Status AuthTable::AddUser(const authpb::User& user, Draft* draft) const {
  if (user.name().empty()) return UserEmptyError();
  if (state_->FindUser(user.name()) != nullptr) return UserExistsError();
  draft->Put(user);
  return absl::OkStatus();
}

absl::Status AuthTable::DeleteUser(const std::string& name, Draft* draft) const {
  if (state_->enabled() && name == kRootName) return InvalidAuthMgmtError();
  if (state_->FindUser(name) == nullptr) return UserNotFoundError();
  draft->users[name] = nullptr;
  return absl::OkStatus();
}

absl::Status AuthTable::ChangePassword(const stelepb::PasswordChange& change, Draft* draft) const {
  const authpb::User* user = state_->FindUser(change.user());
  if (user == nullptr) return UserNotFoundError();
  authpb::User changed = *user;
  changed.clear_password();
  if (!user->options().no_password()) changed.set_password(change.password_hash());
  draft->Put(std::move(changed));
  return absl::OkStatus();
}

absl::Status AuthTable::GrantRole(const pb::AuthUserGrantRoleRequest& grant, Draft* draft) const {
  const authpb::User* user = state_->FindUser(grant.user());
  if (user == nullptr) return UserNotFoundError();
  // The role root need not exist to be granted.
  if (grant.role() != kRootName && state_->FindRole(grant.role()) == nullptr) {
    return RoleNotFoundError();
  }
  if (AuthState::HasRole(*user, grant.role())) return absl::OkStatus();
  authpb::User changed = *user;
  changed.add_roles(grant.role());
  std::sort(changed.mutable_roles()->begin(), changed.mutable_roles()->end());
  draft->Put(std::move(changed));
  return absl::OkStatus();
}

namespace {

authpb::User WithoutRole(authpb::User user, std::string_view role) {
  auto* roles = user.mutable_roles();
  roles->erase(std::remove(roles->begin(), roles->end(), role), roles->end());
  return user;
}

}  // namespace

absl::Status AuthTable::RevokeRole(const pb::AuthUserRevokeRoleRequest& revoke,
                                   Draft* draft) const {
  if (state_->enabled() && revoke.name() == kRootName && revoke.role() == kRootName) {
    return InvalidAuthMgmtError();
  }
  const authpb::User* user = state_->FindUser(revoke.name());
  if (user == nullptr) return UserNotFoundError();
  if (!AuthState::HasRole(*user, revoke.role())) return RoleNotGrantedError();
  draft->Put(WithoutRole(*user, revoke.role()));
  return absl::OkStatus();
}

absl::Status AuthTable::AddRole(const std::string& name, Draft* draft) const {
  if (name.empty()) return RoleEmptyError();
  if (state_->FindRole(name) != nullptr) return RoleExistsError();
  authpb::Role role;
  role.set_name(name);
  draft->Put(std::move(role));
  return absl::OkStatus();
}

absl::Status AuthTable::DeleteRole(const std::string& name, Draft* draft) const {
  if (state_->enabled() && name == kRootName) return InvalidAuthMgmtError();
  if (state_->FindRole(name) == nullptr) return RoleNotFoundError();
  draft->roles[name] = nullptr;
  for (const auto& [user_name, user] : state_->users()) {
    if (AuthState::HasRole(*user, name)) draft->Put(WithoutRole(*user, name));
  }
  return absl::OkStatus();
}

absl::Status AuthTable::GrantPermission(const pb::AuthRoleGrantPermissionRequest& grant,
                                        Draft* draft) const {
  if (!grant.has_perm()) return PermissionNotGivenError();
  if (!authpb::Permission::Type_IsValid(grant.perm().permtype()) || !NamesKeys(grant.perm())) {
    return InvalidAuthMgmtError();
  }
  const authpb::Role* role = state_->FindRole(grant.name());
  if (role == nullptr) return RoleNotFoundError();
  authpb::Role changed = *role;
  auto* permissions = changed.mutable_keypermission();
  const auto same = std::find_if(permissions->begin(), permissions->end(), [&](const auto& each) {
    return each.key() == grant.perm().key() && each.range_end() == grant.perm().range_end();
  });
  if (same != permissions->end()) {
    same->set_permtype(grant.perm().permtype());
  } else {
    *permissions->Add() = grant.perm();
    SortByKey(&changed);
  }
  draft->Put(std::move(changed));
  return absl::OkStatus();
}

absl::Status AuthTable::RevokePermission(const pb::AuthRoleRevokePermissionRequest& revoke,
                                         Draft* draft) const {
  const authpb::Role* role = state_->FindRole(revoke.role());
  if (role == nullptr) return RoleNotFoundError();
  authpb::Role changed = *role;
  auto* permissions = changed.mutable_keypermission();
  permissions->erase(std::remove_if(permissions->begin(), permissions->end(),
                                    [&](const auto& each) {
                                      return each.key() == revoke.key() &&
                                             each.range_end() == revoke.range_end();
                                    }),
                     permissions->end());
  if (permissions->size() == role->keypermission_size()) return PermissionNotGrantedError();
  draft->Put(std::move(changed));
  return absl::OkStatus();
}

absl::Status AuthTable::CheckTokenGrant(const stelepb::TokenGrant& grant) const {
  if (!state_->enabled()) return AuthNotEnabledError();
  if (state_->FindUser(grant.user()) == nullptr) return AuthFailedError();
  const bool stale = grant.checked_revision() != state_->revision();
  return stale ? AuthOldRevisionError() : absl::OkStatus();
}

void WriteAuth(const stelepb::AuthRecord& record, std::vector<authpb::User> users,
               std::vector<authpb::Role> roles, WriteBatch* batch) {
  for (authpb::User& user : users) {
    std::sort(user.mutable_roles()->begin(), user.mutable_roles()->end());
    batch->Put(Family::kMeta, RecordKey(kUserTable, user.name()), user.SerializeAsString());
  }
  for (authpb::Role& role : roles) {
    SortByKey(&role);
    batch->Put(Family::kMeta, RecordKey(kRoleTable, role.name()), role.SerializeAsString());
  }
  batch->Put(Family::kMeta, kAuthKey, record.SerializeAsString());
}

}  // namespace stele::storage
