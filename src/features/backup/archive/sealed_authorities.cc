#include "src/features/backup/archive/sealed_authorities.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/key_chain.h"
#include "src/features/backup/archive/succession.h"

namespace stele::archive {

std::string PackAuthorities(const stelepb::Enrolment& state, const storage::ReadView& view) {
  stelepb::Enrolment shared;
  shared.set_format(state.format());
  *shared.mutable_authorities() = state.authorities();
  *shared.mutable_keys() = state.keys();
  shared.set_has_adopted(state.authorities().is_adopted());
  stelepb::ArchivedAuthorities packed;
  packed.set_enrolment(shared.SerializeAsString());
  for (const stelepb::Setting& each : view.Settings(pki::kRevocationsPrefix)) {
    packed.add_revocations(each.SerializeAsString());
  }
  return packed.SerializeAsString();
}

absl::StatusOr<std::optional<SealedAuthorities>> ReadAuthorities(const Inventory& inventory,
                                                                 const std::string& id) {
  if (!inventory.location.key) return std::nullopt;
  const std::string holder = LastSuccessor(inventory, id);
  const std::set<std::uint64_t>& indexes = inventory.catalogs.at(holder).authorities;
  if (indexes.empty()) return std::nullopt;
  SealedAuthorities sealed;
  sealed.index = holder == id ? *indexes.rbegin() : UINT64_MAX;
  STELE_TRY_ASSIGN(const Archive archive, WithFittingKey(Archive(inventory.location, holder)));
  const absl::StatusOr<std::string> bytes = archive.Read(AuthoritiesName(*indexes.rbegin()));
  if (absl::IsPermissionDenied(bytes.status()) && holder != id) {
    return absl::FailedPreconditionError(absl::StrCat("the newest CAs are in archive ", holder,
                                                      ", which has another key; give that key"));
  }
  if (!bytes.ok()) return bytes.status();
  stelepb::ArchivedAuthorities packed;
  bool is_valid =
      packed.ParseFromString(*bytes) && sealed.state.ParseFromString(packed.enrolment());
  for (const std::string& each : packed.revocations()) {
    is_valid &= sealed.revocations.emplace_back().ParseFromString(each);
  }
  if (!is_valid) return absl::DataLossError("the CAs in the archive are damaged");
  return sealed;
}

absl::StatusOr<std::vector<stelepb::SettingChange>> SettingsFor(const SealedAuthorities& sealed,
                                                                const storage::ReadView& restored) {
  const pki::Registry registry = pki::Registry::Of(restored.Settings("pki/"));
  // A leader of release 0.3.0 continues the archive, and does not seal new CAs.
  if (registry.version > sealed.index &&
      !std::ranges::contains(sealed.state.keys(),
                             pki::IdOf(pki::SignerOfClients(registry.authorities)),
                             &stelepb::AuthorityKeys::authority_id)) {
    return absl::FailedPreconditionError(
        "the cluster replaced its CAs after they were last archived");
  }
  std::vector<stelepb::SettingChange> changes;
  // A token may have been used after the restored point.
  for (const auto& [name, invite] : registry.invites) {
    changes.emplace_back().set_name(name);
    changes.back().set_remove(true);
  }
  for (const stelepb::Setting& setting : sealed.revocations) {
    stelepb::Revocation revocation;
    const auto known = registry.revocations.find(setting.name());
    if (known != registry.revocations.end() && revocation.ParseFromString(setting.value()) &&
        known->second.generation() >= revocation.generation()) {
      continue;
    }
    changes.emplace_back().set_name(setting.name());
    changes.back().set_value(setting.value());
  }
  return changes;
}

}  // namespace stele::archive
