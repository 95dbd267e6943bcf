// The replicated users and roles: how commands change them, and their records in kMeta.
//
// Belongs to the apply thread; readers get the immutable state() of the view they read.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "src/storage/auth/auth_state.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

class AuthTable {
 public:
  absl::Status Open(const EngineSnapshot& snapshot);

  const std::shared_ptr<const AuthState>& state() const { return state_; }

  // The answer to the command; one with an error has changed nothing.
  absl::Status Apply(const stelepb::AuthChange& change, WriteBatch* batch);

  // Takes the users and roles of the cluster that this one follows.
  void Replace(const stelepb::CopiedUsers& copied, WriteBatch* batch);

  // Every record that Apply has written since the last call, for the digest of the state.
  std::string TakeWritten() { return std::move(written_); }

 private:
  struct Draft;

  void Commit(const Draft& draft, std::uint64_t revision, WriteBatch* batch);
  absl::Status Change(const stelepb::AuthChange& change, Draft* draft) const;
  absl::Status AddUser(const authpb::User& user, Draft* draft) const;
  absl::Status DeleteUser(const std::string& name, Draft* draft) const;
  absl::Status ChangePassword(const stelepb::PasswordChange& change, Draft* draft) const;
  absl::Status GrantRole(const etcdserverpb::AuthUserGrantRoleRequest& grant, Draft* draft) const;
  absl::Status RevokeRole(const etcdserverpb::AuthUserRevokeRoleRequest& revoke,
                          Draft* draft) const;
  absl::Status AddRole(const std::string& name, Draft* draft) const;
  absl::Status DeleteRole(const std::string& name, Draft* draft) const;
  absl::Status GrantPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& grant,
                               Draft* draft) const;
  absl::Status RevokePermission(const etcdserverpb::AuthRoleRevokePermissionRequest& revoke,
                                Draft* draft) const;
  absl::Status Enable(Draft* draft) const;
  absl::Status CheckTokenGrant(const stelepb::TokenGrant& grant) const;

  std::shared_ptr<const AuthState> state_ = std::make_shared<const AuthState>();
  std::string written_;
};

// All users and roles at once, into a store that has none.
void WriteAuth(const stelepb::AuthRecord& record, std::vector<authpb::User> users,
               std::vector<authpb::Role> roles, WriteBatch* batch);

}  // namespace stele::storage
