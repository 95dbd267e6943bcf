#include "src/features/follow/source_revocations.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/stele.pb.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/revocation_changes.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/storage/auth/auth_changes.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

// Under this prefix a cluster notes the revocations that it has made because that other cluster
// did. So they do not return to it when the sites have switched.
std::string CopiesPrefix(std::uint64_t source_cluster_id) {
  return absl::StrCat("follow/revoked-for/", absl::Hex(source_cluster_id), "/");
}

// Under this prefix and an auth revision is the number of unseen changes in the copy without hashes
// that followed that revision.
constexpr char kUnseenChangesPrefix[] = "follow/unseen-changes/";

absl::Status Commit(const BlockingReplica& replica, const pki::SettingChanges& changes) {
  for (const stelepb::SettingChange& change : changes) {
    STELE_TRY(change.remove() ? replica.Remove(change.name())
                              : replica.Put(change.name(), change.value()));
  }
  return absl::OkStatus();
}

absl::Status RevokeHere(const FollowMember& member, const std::string& user,
                        std::uint64_t generation) {
  spdlog::info("follow: revoking the certificates of {}, as the source has", user);
  const pki::Registry here = pki::Registry::Of(member.View()->Settings("pki/"));
  const pki::SettingChanges changes = pki::RevocationOfUser(here, user, generation);
  const std::string copy = CopiesPrefix(member.Plan().source_cluster_id()) + user;
  STELE_TRY(member.replica.Put(copy, changes.back().value()));
  return Commit(member.replica, changes);
}

storage::AuthState StateOf(const stelepb::CopiedUsers& copied) {
  storage::AuthState::Users users;
  storage::AuthState::Roles roles;
  for (authpb::User user : copied.users()) {
    std::ranges::sort(*user.mutable_roles());
    users[user.name()] = std::make_shared<authpb::User>(user);
  }
  for (const authpb::Role& role : copied.roles()) {
    roles[role.name()] = std::make_shared<authpb::Role>(role);
  }
  return {copied.enabled(), copied.revision(), std::move(users), std::move(roles)};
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

absl::Status RevokeReplacedUsers(const FollowMember& member, const storage::ReadView& before,
                                 const stelepb::CopiedUsers& users, bool has_hashes) {
  if (!FollowsEtcd(member.Plan()) || !FindSetting(before, pki::kAuthoritiesSetting)) {
    return absl::OkStatus();
  }
  const storage::AuthState after = StateOf(users);
  const std::string own = absl::StrCat(kUnseenChangesPrefix, before.auth().revision());
  std::uint64_t earlier_unseen = 0;
  pki::SettingChanges forgetting;
  for (const stelepb::Setting& setting : before.Settings(kUnseenChangesPrefix)) {
    std::uint64_t count = 0;
    if (setting.name() != own && absl::SimpleAtoi(setting.value(), &count)) earlier_unseen += count;
    forgetting.emplace_back().set_name(setting.name());
    forgetting.back().set_remove(true);
  }
  for (const std::string& user : storage::UsersMaybeReplaced(before.auth(), after, has_hashes,
                                                             has_hashes ? earlier_unseen : 0)) {
    const pki::Registry here = pki::Registry::Of(member.View()->Settings("pki/"));
    const bool has_certificates =
        !pki::CertificateIdsOf(here, user).empty() || here.generation_versions.contains(user);
    // Members have certificates for root whether or not that user exists.
    if (user == storage::kRootName || !has_certificates) continue;
    spdlog::warn(
        "follow: revoking the certificates of {0}, whom the source may have deleted and added "
        "again. Issue new ones with `stele cert issue {0}`",
        user);
    const auto seconds = static_cast<std::uint64_t>(member.NowMs() / 1000);
    STELE_TRY(Commit(member.replica, pki::RevocationOfUser(here, user, seconds)));
  }
  if (has_hashes) return Commit(member.replica, forgetting);
  const std::uint64_t unseen = storage::UnseenChanges(before.auth(), after);
  return unseen == 0 ? absl::OkStatus() : member.replica.Put(own, std::to_string(unseen));
}

}  // namespace stele::server
