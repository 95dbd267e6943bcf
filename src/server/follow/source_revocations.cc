#include "src/server/follow/source_revocations.h"

#include <string>

#include "proto/stele.pb.h"
#include "spdlog/spdlog.h"
#include "src/pki/authorities.h"
#include "src/pki/setting_names.h"

namespace stele::server {
namespace {

// The generation is the source's, so that neither site takes the other's copy for a new revocation.
absl::Status RevokeHere(const BlockingReplica& replica, const pki::Registry& here,
                        const std::string& user, std::uint64_t generation) {
  const stelepb::Authorities& authorities = here.authorities;
  stelepb::Revocation revocation;
  revocation.set_user(user);
  revocation.set_authority_id(
      pki::IdOf(authorities.has_next() ? authorities.next() : authorities.current()));
  // The IDs come first, or one of them could be renewed into the new generation.
  for (const auto& [name, record] : here.clients) {
    if (record.user() != user) continue;
    revocation.set_key_id(record.key_id());
    absl::Status status = replica.Put(pki::kRevokedIdsPrefix + pki::IdOfClientSetting(name),
                                      revocation.SerializeAsString());
    if (status.ok()) status = replica.Remove(name);
    if (!status.ok()) return status;
  }
  revocation.clear_key_id();
  revocation.set_generation(generation);
  return replica.Put(pki::kRevokedUsersPrefix + user, revocation.SerializeAsString());
}

}  // namespace

absl::Status CopyRevocations(const FollowMember& member) {
  if (!FindSetting(*member.View(), pki::kAuthoritiesSetting)) return absl::OkStatus();
  stelepb::ListSettingsRequest request;
  request.set_prefix(pki::kRevokedUsersPrefix);
  const auto listed = member.Call<stelepb::ListSettingsResponse>(
      {"/stelepb.Stele/ListSettings", request.SerializeAsString()});
  if (!listed.ok()) {
    return absl::IsUnimplemented(listed.status()) ? absl::OkStatus() : listed.status();
  }
  const pki::Registry here = pki::Registry::Of(member.View()->Settings("pki/"));
  for (const stelepb::Setting& setting : listed->settings()) {
    stelepb::Revocation there;
    // A rotation here removes the revocation, which must not be made again then.
    const std::string seen = "follow/" + setting.name();
    if (!there.ParseFromString(setting.value()) ||
        FindSetting(*member.View(), seen).value_or(stelepb::Setting()).value() == setting.value()) {
      continue;
    }
    absl::Status status;
    if (there.generation() > here.revoked.GenerationOf(there.user())) {
      spdlog::info("follow: revoking the certificates of {}, as the source has", there.user());
      status = RevokeHere(member.replica, here, there.user(), there.generation());
    }
    if (status.ok()) status = member.replica.Put(seen, setting.value());
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace stele::server
