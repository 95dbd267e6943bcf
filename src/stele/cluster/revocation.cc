#include "src/stele/cluster/revocation.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/finalization.h"
#include "src/base/pki/client_files.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/client/server_errors.h"
#include "src/command/poll.h"
#include "src/stele/cluster/registry.h"

namespace stele::cluster {
namespace {

absl::Status PutRevocation(const client::Caller& caller, const pki::Registry& registry,
                           const std::string& name, stelepb::Revocation revocation,
                           std::uint64_t if_version) {
  // A member of that release would store the setting and ignore it.
  STELE_TRY_ASSIGN(const auto report, client::Report(caller));
  if (report.version().starts_with("0.3.")) return NotFinalizedError("revoking a certificate");
  const stelepb::FollowPlan& plan = report.follow().plan();
  if (revocation.generation() > 0 && plan.phase() == stelepb::FollowPlan::FOLLOWING) {
    cli::Warn(absl::StrCat("the cluster that this one follows has its own certificates of ",
                           revocation.user(), "; revoke them there too"));
  }
  const stelepb::Authorities& authorities = registry.authorities;
  revocation.set_authority_id(
      pki::IdOf(authorities.has_next() ? authorities.next() : authorities.current()));
  // Revoking the pki/root in use ends this connection. Its member then writes new files.
  const cli::Poll poll(absl::Milliseconds(250), absl::Seconds(10));
  while (true) {
    absl::Status status = PutSetting(caller, name, revocation.SerializeAsString(), if_version);
    // An earlier attempt or a concurrent command has done it.
    if (absl::IsAborted(status)) return absl::OkStatus();
    if (!absl::IsUnavailable(status) || !poll.Wait()) return status;
  }
}

}  // namespace

std::vector<std::string> CertificateIdsOf(const pki::Registry& registry, const std::string& user) {
  std::vector<std::string> ids;
  for (const auto& [name, record] : registry.clients) {
    if (record.user() == user) ids.push_back(pki::IdOfClientSetting(name));
  }
  return ids;
}

absl::Status RemoveRecord(const client::Caller& caller, const pki::Registry& registry,
                          const std::string& id) {
  const auto record = registry.clients.find(pki::kClientsPrefix + id);
  if (record == registry.clients.end()) return absl::OkStatus();
  // An agent could otherwise repeat its enrolment.
  for (const auto& [name, invite] : registry.invites) {
    if (invite.used_by() != id) continue;
    STELE_TRY(RemoveSetting(caller, name));
  }
  return RemoveSetting(caller, record->first);
}

absl::Status RevokeCertificate(const client::Caller& caller, const pki::Registry& registry,
                               const pki::ClientIdentity& certificate) {
  const std::string name = pki::kRevokedIdsPrefix + certificate.id;
  stelepb::Revocation revocation;
  revocation.set_user(certificate.user);
  const auto record = registry.clients.find(pki::kClientsPrefix + certificate.id);
  if (record != registry.clients.end()) revocation.set_key_id(record->second.key_id());
  STELE_TRY(PutRevocation(caller, registry, name, revocation, 0));
  return RemoveRecord(caller, registry, certificate.id);
}

absl::Status RevokeUser(const client::Caller& caller, const pki::Registry& registry,
                        const std::string& user) {
  // The IDs come first, or one of them could be renewed into the new generation.
  for (const std::string& id : CertificateIdsOf(registry, user)) {
    STELE_TRY(RevokeCertificate(caller, registry, {user, id}));
  }
  stelepb::Revocation revocation;
  revocation.set_user(user);
  // The time keeps the number rising after the leader has removed an outdated setting.
  revocation.set_generation(std::max(registry.revoked.GenerationOf(user) + 1,
                                     static_cast<std::uint64_t>(absl::ToUnixSeconds(absl::Now()))));
  const auto version = registry.generation_versions.find(user);
  return PutRevocation(caller, registry, pki::kRevokedUsersPrefix + user, revocation,
                       version == registry.generation_versions.end() ? 0 : version->second);
}

absl::StatusOr<bool> RevokeIfDeleted(const client::Caller& caller, const pki::Registry& registry,
                                     const std::string& user) {
  const absl::Status found = caller.client->UserGet(user, caller.options).status();
  // Members have certificates for root before that user exists.
  if (found.ok() || user == "root") return false;
  if (!client::IsUserNotFound(found)) return found;
  const absl::Status status = RevokeUser(caller, registry, user);
  if (status.ok()) return true;
  if (!absl::IsFailedPrecondition(status)) return status;
  cli::Warn(absl::StrCat(
      "any earlier certificate of ", user,
      " works whenever a user of that name exists, because the upgrade is not finalized. To shut "
      "it out, run `stele cluster finalize`, then `stele cert revoke --all-of ",
      pki::ShellWord(user), "`"));
  return false;
}

}  // namespace stele::cluster
