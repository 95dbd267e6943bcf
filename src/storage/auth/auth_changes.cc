#include "src/storage/auth/auth_changes.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace stele::storage {
namespace {

// One change grants, alters or revokes one range.
std::uint64_t ChangesOfRole(const authpb::Role& before, const authpb::Role& after) {
  std::map<std::pair<std::string, std::string>, std::pair<int, int>> types;  // 0: not granted
  for (const authpb::Permission& each : before.keypermission()) {
    types[{each.key(), each.range_end()}].first = 1 + each.permtype();
  }
  for (const authpb::Permission& each : after.keypermission()) {
    types[{each.key(), each.range_end()}].second = 1 + each.permtype();
  }
  return static_cast<std::uint64_t>(std::ranges::count_if(
      types, [](const auto& range) { return range.second.first != range.second.second; }));
}

// The deletion of a role also takes it from its users.
std::uint64_t ChangesOfUser(const authpb::User& before, const authpb::User& after,
                            const AuthState& state) {
  std::uint64_t changes = 0;
  for (const std::string& role : after.roles()) changes += AuthState::HasRole(before, role) ? 0 : 1;
  for (const std::string& role : before.roles()) {
    changes += !AuthState::HasRole(after, role) && state.FindRole(role) != nullptr ? 1 : 0;
  }
  return changes;
}

std::uint64_t ChangesToAdd(const authpb::User& user) {
  return 1 + static_cast<std::uint64_t>(user.roles_size());
}

std::uint64_t ChangesToReplace(const authpb::User& user) { return 1 + ChangesToAdd(user); }

std::uint64_t FewestChangesOfUser(const authpb::User& before, const authpb::User& after,
                                  const AuthState& state) {
  const std::uint64_t of_password = before.password() != after.password() ? 1 : 0;
  return std::min(of_password + ChangesOfUser(before, after, state), ChangesToReplace(after));
}

std::uint64_t FewestChanges(const AuthState& before, const AuthState& after) {
  std::uint64_t changes = 0;
  for (const auto& [name, role] : before.roles()) {
    if (after.FindRole(name) == nullptr) ++changes;
  }
  for (const auto& [name, user] : before.users()) {
    if (after.FindUser(name) == nullptr) ++changes;
  }
  for (const auto& [name, role] : after.roles()) {
    const authpb::Role* const old = before.FindRole(name);
    changes += old == nullptr ? 1 + ChangesOfRole({}, *role) : ChangesOfRole(*old, *role);
  }
  for (const auto& [name, user] : after.users()) {
    const authpb::User* const old = before.FindUser(name);
    changes += old == nullptr ? ChangesToAdd(*user) : FewestChangesOfUser(*old, *user, after);
  }
  return changes;
}

}  // namespace

std::uint64_t UnseenChanges(const AuthState& before, const AuthState& after) {
  const std::uint64_t explained = before.revision() + FewestChanges(before, after);
  return after.revision() - std::min(after.revision(), explained);
}

std::vector<std::string> UsersMaybeReplaced(const AuthState& before, const AuthState& after,
                                            bool has_hashes, std::uint64_t earlier_unseen) {
  const std::uint64_t explained = before.revision() + FewestChanges(before, after);
  std::vector<std::string> names;
  for (const auto& [name, user] : after.users()) {
    const authpb::User* const old = before.FindUser(name);
    if (old == nullptr) continue;
    const std::uint64_t fewest = FewestChangesOfUser(*old, *user, after);
    // A hash has a random salt, so a new user cannot have that of the old one.
    const bool keeps_hash =
        has_hashes && !user->password().empty() && user->password() == old->password();
    const bool has_room =
        after.revision() + earlier_unseen >= explained - fewest + ChangesToReplace(*user);
    if (fewest > 0 && !keeps_hash && has_room) names.push_back(name);
  }
  return names;
}

}  // namespace stele::storage
