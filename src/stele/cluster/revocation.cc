#include "src/stele/cluster/revocation.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/finalization.h"
#include "src/base/pki/client_files.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/client/server_errors.h"
#include "src/command/grants.h"
#include "src/command/poll.h"
#include "src/stele/cluster/registry.h"

namespace stele::cluster {

absl::Status ChangeCertificates(const client::Caller& caller, const pki::SettingChanges& changes) {
  // A member of that release would store a revocation and ignore it.
  STELE_TRY_ASSIGN(const auto report, client::Report(caller));
  for (const stelepb::SettingChange& change : changes) {
    if (NeedsFinalizedCluster(change.name()) && report.version().starts_with("0.3.")) {
      return NotFinalizedError("revoking a certificate");
    }
    // Revoking the pki/root in use ends this connection. Its member then writes new files.
    const cli::Poll poll(absl::Milliseconds(250), absl::Seconds(10));
    absl::Status status;
    do {
      status = cli::WithRootAdvice(client::ChangeSetting(caller, change).status());
    } while (absl::IsUnavailable(status) && poll.Wait());
    // Aborted: an earlier attempt or a concurrent command has done it.
    if (!status.ok() && !absl::IsAborted(status)) return status;
  }
  return absl::OkStatus();
}

absl::Status RevokeUser(const client::Caller& caller, const pki::Registry& registry,
                        const std::string& user) {
  STELE_TRY_ASSIGN(const auto report, client::Report(caller));
  if (report.follow().plan().phase() == stelepb::FollowPlan::FOLLOWING) {
    cli::Warn(absl::StrCat("the cluster that this one follows has its own certificates of ", user,
                           "; revoke them there too"));
  }
  const auto now = static_cast<std::uint64_t>(absl::ToUnixSeconds(absl::Now()));
  return ChangeCertificates(caller, pki::RevocationOfUser(registry, user, now));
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
  return absl::FailedPreconditionError(absl::StrCat(
      "nothing was changed: a deleted user named ", pki::ShellWord(user),
      " may have certificates, which cannot be revoked until the upgrade is finalized. Run `stele "
      "cluster finalize`, and then this command again"));
}

}  // namespace stele::cluster
