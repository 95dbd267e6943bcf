#include "src/base/pki/revocation_changes.h"

#include <algorithm>
#include <utility>

#include "src/base/pki/setting_names.h"

namespace stele::pki {
namespace {

stelepb::SettingChange PutOfRevocation(const Registry& registry, const std::string& name,
                                       stelepb::Revocation revocation, std::uint64_t if_version) {
  const stelepb::Authorities& authorities = registry.authorities;
  revocation.set_authority_id(
      IdOf(authorities.has_next() ? authorities.next() : authorities.current()));
  stelepb::SettingChange change;
  change.set_name(name);
  change.set_value(revocation.SerializeAsString());
  change.set_check_version(true);
  change.set_if_version(if_version);
  return change;
}

}  // namespace

SettingChanges RemovalOfUnusedInvites(const Registry& registry) {
  SettingChanges changes;
  for (const auto& [name, invite] : registry.invites) {
    if (!invite.used_by().empty()) continue;
    changes.emplace_back().set_name(name);
    changes.back().set_remove(true);
  }
  return changes;
}

std::vector<std::string> CertificateIdsOf(const Registry& registry, const std::string& user) {
  std::vector<std::string> ids;
  for (const auto& [name, record] : registry.clients) {
    if (record.user() == user) ids.push_back(IdOfClientSetting(name));
  }
  return ids;
}

SettingChanges RemovalOfRecord(const Registry& registry, const std::string& id) {
  SettingChanges changes;
  if (!registry.clients.contains(kClientsPrefix + id)) return changes;
  // An agent could otherwise repeat its enrolment.
  for (const auto& [name, invite] : registry.invites) {
    if (invite.used_by() == id) changes.emplace_back().set_name(name);
  }
  changes.emplace_back().set_name(kClientsPrefix + id);
  for (stelepb::SettingChange& change : changes) change.set_remove(true);
  return changes;
}

stelepb::SettingChange ChangeOfGeneration(const Registry& registry, const std::string& user,
                                          std::uint64_t generation) {
  stelepb::Revocation revocation;
  revocation.set_user(user);
  revocation.set_generation(generation);
  const auto version = registry.generation_versions.find(user);
  return PutOfRevocation(registry, kRevokedUsersPrefix + user, std::move(revocation),
                         version == registry.generation_versions.end() ? 0 : version->second);
}

SettingChanges RevocationOfId(const Registry& registry, const std::string& id,
                              stelepb::Revocation revocation) {
  const auto record = registry.clients.find(kClientsPrefix + id);
  if (record != registry.clients.end()) revocation.set_key_id(record->second.key_id());
  SettingChanges changes = {
      PutOfRevocation(registry, kRevokedIdsPrefix + id, std::move(revocation), 0)};
  changes.append_range(RemovalOfRecord(registry, id));
  return changes;
}

SettingChanges RevocationOfMember(const Registry& registry, const std::string& confirmation,
                                  const std::optional<std::string>& name) {
  const std::string hex_id = confirmation.substr(std::size(kConfirmationsPrefix) - 1);
  const auto root = registry.root_certificate_ids.find(confirmation);
  const bool has_id = root != registry.root_certificate_ids.end() && !root->second.empty() &&
                      !registry.revoked.ids.contains(root->second);
  stelepb::Revocation revocation;
  revocation.set_user("root");
  if (name) revocation.set_removed_member(name->empty() ? hex_id : *name);
  SettingChanges changes = RemovalOfUnusedInvites(registry);
  changes.append_range(
      RevocationOfId(registry, has_id ? root->second : hex_id, std::move(revocation)));
  changes.emplace_back().set_name(confirmation);
  changes.back().set_remove(true);
  return changes;
}

SettingChanges RevocationOfUser(const Registry& registry, const std::string& user,
                                std::uint64_t generation_min) {
  SettingChanges changes;
  stelepb::Revocation revocation;
  revocation.set_user(user);
  // The IDs come first, or one of them could be renewed into the new generation.
  for (const std::string& id : CertificateIdsOf(registry, user)) {
    changes.append_range(RevocationOfId(registry, id, revocation));
  }
  changes.push_back(ChangeOfGeneration(
      registry, user, std::max(registry.revoked.GenerationOf(user) + 1, generation_min)));
  return changes;
}

}  // namespace stele::pki
