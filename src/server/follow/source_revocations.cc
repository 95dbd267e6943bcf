#include "src/server/follow/source_revocations.h"

#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "proto/stele.pb.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/revocation_changes.h"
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
  const pki::SettingChanges changes = pki::RevocationOfUser(here, user, generation);
  const std::string copy = CopiesPrefix(member.Plan().source_cluster_id()) + user;
  STELE_TRY(replica.Put(copy, changes.back().value()));
  for (const stelepb::SettingChange& change : changes) {
    STELE_TRY(change.remove() ? replica.Remove(change.name())
                              : replica.Put(change.name(), change.value()));
  }
  return absl::OkStatus();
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
