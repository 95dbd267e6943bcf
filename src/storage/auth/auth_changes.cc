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

}  // namespace

bool HasUnseenChanges(const AuthState& before, const AuthState& after) {
  std::uint64_t changes = 0;  // the fewest that lead from one to the other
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
    const bool is_new = old == nullptr || old->password() != user->password();
    changes +=
        (is_new ? 1 : 0) + ChangesOfUser(old == nullptr ? authpb::User() : *old, *user, after);
  }
  return after.revision() > before.revision() + changes;
}

}  // namespace stele::storage
