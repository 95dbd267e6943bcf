// The certificates of the cluster's own CAs end with their user or member, in the same entry.
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "src/base/pki/revocation_changes.h"
#include "src/base/pki/setting_names.h"
#include "src/storage/state_machine/apply_pass.h"

namespace stele::storage {
namespace {

// The entry that leaves a joint config has no command, so the finalization decides on the rule.
std::optional<pki::Registry> ManagedRegistry(const ApplyPass& pass) {
  if (static_cast<ApplyRule>(pass.state.finalized_rule) < ApplyRule::kSafeDefaults) return {};
  pki::Registry registry = pki::Registry::Of(pass.settings.certificates());
  return registry.version == 0 ? std::nullopt : std::optional(std::move(registry));
}

// Removals come first, so that each revocation has room in a full table. A change that is refused
// all the same repeats a revocation.
void ChangeCertificates(ApplyPass& pass, raft::Index index, pki::SettingChanges changes) {
  std::ranges::stable_partition(changes, &stelepb::SettingChange::remove);
  for (const stelepb::SettingChange& change : changes) {
    pass.settings.Apply(change, index, &pass.batch).IgnoreError();
  }
  pass.output.settings_changed = true;
}

}  // namespace

void RevokeFormerUsers(ApplyPass& pass, raft::Index index, const AuthState& before) {
  const AuthState& after = *pass.auth.state();
  const auto is_root = [](const authpb::User* user) {
    return user != nullptr && std::ranges::contains(user->roles(), kRootName);
  };
  std::set<std::string> names;
  bool has_lost_root = false;
  for (const auto& [name, user] : before.users()) {
    const authpb::User* const now = after.FindUser(name);
    if (now == nullptr) names.insert(name);
    has_lost_root |= now != user.get() && is_root(user.get()) && !is_root(now);
  }
  for (const auto& [name, user] : after.users()) {
    if (before.FindUser(name) == nullptr) names.insert(name);
  }
  // Members have certificates for root whether or not that user exists.
  names.erase(std::string(kRootName));
  const auto registry = names.empty() && !has_lost_root ? std::nullopt : ManagedRegistry(pass);
  if (!registry) return;
  if (has_lost_root) ChangeCertificates(pass, index, pki::RemovalOfUnusedInvites(*registry));
  const auto seconds = static_cast<std::uint64_t>(pass.state.newest_time.time_ms / 1000);
  for (const std::string& name : names) {
    // `cert forget` leaves a generation behind. Users that never had a certificate cost no setting.
    const bool may_have_forgotten =
        after.FindUser(name) == nullptr && registry->generation_versions.contains(name);
    if (!may_have_forgotten && pki::CertificateIdsOf(*registry, name).empty()) continue;
    ChangeCertificates(pass, index, pki::RevocationOfUser(*registry, name, seconds));
  }
}

void RevokeRemovedMember(ApplyPass& pass, raft::Index index, const stelepb::MemberRecord& member) {
  const std::optional<pki::Registry> registry = ManagedRegistry(pass);
  // A repair gives the same host another ID.
  const bool has_successor = std::ranges::any_of(pass.members, [&member](const auto& other) {
    return std::ranges::equal(other.second.peer_urls(), member.peer_urls());
  });
  if (!registry || has_successor) return;
  const std::string confirmation = pki::MemberSetting(pki::kConfirmationsPrefix, member.id());
  // Only in a cluster that has adopted its CAs can a member have been without their keys.
  if (!registry->confirmations.contains(confirmation) && registry->authorities.is_adopted()) return;
  ChangeCertificates(pass, index, pki::RevocationOfMember(*registry, confirmation, member.name()));
}

}  // namespace stele::storage
