// Users, roles and whether they count, at one moment: who may do what. Immutable once shared; any
// thread may ask.
//
// A Caller is who asks, as the member that took the request found out. It holds no secret: it goes
// into log entries.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "proto/auth.pb.h"
#include "proto/command.pb.h"
#include "src/storage/auth/key_set.h"

namespace stele::storage {

inline constexpr std::string_view kRootName = "root";  // of the user and of the role

enum class KeyAccess : std::uint8_t { kRead, kWrite };

// Keys that a request touches, as the request names them; the strings are the request's.
struct KeyNeed {
  KeyAccess access = KeyAccess::kRead;
  std::string_view key;
  std::string_view range_end;

  friend bool operator==(const KeyNeed&, const KeyNeed&) = default;
};

class AuthState {
 public:
  using Users = absl::btree_map<std::string, std::shared_ptr<const authpb::User>, std::less<>>;
  using Roles = absl::btree_map<std::string, std::shared_ptr<const authpb::Role>, std::less<>>;

  AuthState() = default;
  AuthState(bool is_enabled, std::uint64_t at_revision, Users all_users, Roles all_roles)
      : enabled_(is_enabled),
        revision_(at_revision),
        users_(std::move(all_users)),
        roles_(std::move(all_roles)) {}

  // While it is not enabled, everybody may do everything.
  bool enabled() const { return enabled_; }
  // Grows with every change of users and roles.
  std::uint64_t revision() const { return revision_; }
  const Users& users() const { return users_; }
  const Roles& roles() const { return roles_; }
  // Null if there is none.
  const authpb::User* FindUser(std::string_view name) const;
  const authpb::Role* FindRole(std::string_view name) const;
  static bool HasRole(const authpb::User& user, std::string_view role);

  // The caller is somebody. The checks below say so too.
  absl::Status CheckUser(const stelepb::Caller& caller) const;
  // The caller has the role root.
  absl::Status CheckRoot(const stelepb::Caller& caller) const;
  // The caller may touch all of these keys, and was found out at this revision or later.
  absl::Status CheckKeys(const stelepb::Caller& caller, std::span<const KeyNeed> needs) const;
  // The first key from `key` on that no role grants to the caller, if there is one.
  // REQUIRES: CheckUser passes, and the caller is a user
  std::optional<std::string> FirstDenied(const stelepb::Caller& caller, KeyAccess access,
                                         std::string key) const;

 private:
  struct Permissions {
    KeySet read;
    KeySet write;
  };
  std::shared_ptr<const Permissions> PermissionsOf(const authpb::User& user) const;

  bool enabled_ = false;
  std::uint64_t revision_ = 1;
  Users users_;
  Roles roles_;
  mutable std::mutex mutex_;  // guards permissions_, which remembers what roles add up to
  mutable absl::flat_hash_map<std::string, std::shared_ptr<const Permissions>> permissions_;
};

}  // namespace stele::storage
