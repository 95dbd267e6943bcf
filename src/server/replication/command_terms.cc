#include "src/server/replication/command_terms.h"

#include <string>

#include "src/base/finalization.h"
#include "src/base/version.h"

namespace stele::server {
namespace {

// Command.time_ms, which does not count against the limit on a request's size.
constexpr std::size_t kTimeFieldBytes = 10;
// The followed cluster may accept larger values than this one. The peer port takes 64 MiB.
constexpr std::size_t kCopiedBytesMax = std::size_t{32} << 20U;

bool MayChangeKeys(const stelepb::Command& command) {
  return command.has_put() || command.has_txn() || command.has_delete_range() ||
         command.has_lease_revoke();
}

absl::Status CheckRuleOfSetting(const std::string& name, storage::ApplyRule rule) {
  if (name == kFinalizeSetting && rule < storage::kNewestApplyRule) {
    return absl::FailedPreconditionError(
        "stele: not every member has been started with Stele " + std::string(ReleaseVersion()) +
        "; upgrade or remove the others first. `stele status` shows their versions");
  }
  if (rule < storage::ApplyRule::kSettings) {
    return absl::FailedPreconditionError(
        "stele: not every member has been started since the upgrade; start or remove the others");
  }
  if (NeedsFinalizedCluster(name) && rule < storage::ApplyRule::kRevocations) {
    return NotFinalizedError("revoking a certificate");
  }
  return absl::OkStatus();
}

}  // namespace

CommandTerms TermsOf(const stelepb::Command& command, storage::ApplyRule known,
                     storage::ApplyRule allowed) {
  const bool finalizes = command.has_setting() && command.setting().name() == kFinalizeSetting;
  CommandTerms terms{.rule = finalizes ? known : allowed};
  if (command.has_setting()) {
    terms.refusal = CheckRuleOfSetting(command.setting().name(), terms.rule);
  }
  if ((command.has_follow() || command.is_copied()) &&
      terms.rule < storage::ApplyRule::kRevocations) {
    terms.refusal.Update(NotFinalizedError("following, or a switch to a follower,"));
  }
  // A restore to a point in time needs the times of all commands.
  terms.is_stamped = terms.rule >= storage::ApplyRule::kSettings ||
                     (terms.rule == storage::ApplyRule::kChangesStamped && MayChangeKeys(command));
  terms.extra_bytes =
      (terms.is_stamped ? kTimeFieldBytes : 0) + (command.has_follow() ? kCopiedBytesMax : 0);
  return terms;
}

}  // namespace stele::server
