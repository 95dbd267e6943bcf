#include "src/server/follow/source_revocations.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "proto/stele.pb.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"

namespace stele::server {
namespace {

// Under this prefix a cluster notes the revocations that it has made because that other cluster
// did. So they do not return to it when the sites have switched.
std::string CopiesPrefix(std::uint64_t source_cluster_id) {
  return absl::StrCat("follow/revoked-for/", absl::Hex(source_cluster_id), "/");
}

absl::Status RevokeHere(const FollowMember& member, const std::string& user,
                        std::uint64_t generation) {
  spdlog::info("follow: revoking the certificates of {}, as the source has", user);
  const BlockingReplica& replica = member.replica;
  const pki::Registry here = pki::Registry::Of(member.View()->Settings("pki/"));
  const stelepb::Authorities& authorities = here.authorities;
  stelepb::Revocation revocation;
  revocation.set_user(user);
  revocation.set_authority_id(
      pki::IdOf(authorities.has_next() ? authorities.next() : authorities.current()));
  // The IDs come first, or one of them could be renewed into the new generation.
  for (const auto& [name, record] : here.clients) {
    if (record.user() != user) continue;
    revocation.set_key_id(record.key_id());
    STELE_TRY(replica.Put(pki::kRevokedIdsPrefix + pki::IdOfClientSetting(name),
                          revocation.SerializeAsString()));
    STELE_TRY(replica.Remove(name));
  }
  revocation.clear_key_id();
  revocation.set_generation(std::max(generation, here.revoked.GenerationOf(user) + 1));
  const std::string value = revocation.SerializeAsString();
  STELE_TRY(replica.Put(CopiesPrefix(member.Plan().source_cluster_id()) + user, value));
  return replica.Put(pki::kRevokedUsersPrefix + user, value);
}

// The generations of the source's revocations under this prefix, by user.
absl::StatusOr<std::map<std::string, std::uint64_t>> GenerationsAtSource(
    const FollowMember& member, const std::string& prefix) {
  stelepb::ListSettingsRequest request;
  request.set_prefix(prefix);
  const auto listed = member.Call<stelepb::ListSettingsResponse>(
      {"/stelepb.Stele/ListSettings", request.SerializeAsString()});
  std::map<std::string, std::uint64_t> generations;
  if (absl::IsUnimplemented(listed.status())) return generations;
  if (!listed.ok()) return listed.status();
  for (const stelepb::Setting& setting : listed->settings()) {
    stelepb::Revocation each;
    if (each.ParseFromString(setting.value())) generations[each.user()] = each.generation();
  }
  return generations;
}

}  // namespace

absl::Status CopyRevocations(const FollowMember& member) {
  if (!FindSetting(*member.View(), pki::kAuthoritiesSetting)) return absl::OkStatus();
  const auto revoked = GenerationsAtSource(member, pki::kRevokedUsersPrefix);
  if (!revoked.ok() || revoked->empty()) return revoked.status();
  STELE_TRY_ASSIGN(auto copies,
                   GenerationsAtSource(member, CopiesPrefix(member.replica.facts->cluster_id())));
  for (const auto& [user, generation] : *revoked) {
    // The generations of two sites cannot be compared, because they come from different clocks.
    const std::string seen = absl::StrCat("follow/", pki::kRevokedUsersPrefix, user);
    const std::string value = std::to_string(generation);
    if (FindSetting(*member.View(), seen).value_or(stelepb::Setting()).value() == value) continue;
    if (copies[user] != generation) STELE_TRY(RevokeHere(member, user, generation));
    STELE_TRY(member.replica.Put(seen, value));
  }
  return absl::OkStatus();
}

}  // namespace stele::server
