#include "src/stele/cluster/registry.h"

#include <array>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status/follow_findings.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/grants.h"

namespace stele::cluster {

absl::StatusOr<pki::Registry> ReadRegistry(const client::Caller& caller) {
  const auto listed = client::ListSettings(caller, "pki/");
  if (!listed.ok()) return cli::WithRootAdvice(listed.status());
  pki::Registry registry = pki::Registry::Of(listed->settings());
  // A restored cluster has the settings of the one that was backed up.
  if (registry.authorities.cluster_id() != listed->header().cluster_id()) {
    return absl::FailedPreconditionError(
        "this cluster has no CAs of its own, because it was not started with `steled --init`; use "
        "`stele member add` and your own certificates");
  }
  return registry;
}

absl::StatusOr<bool> SharesUsersWithSource(const client::Caller& caller) {
  const auto response = client::Follow(caller, stelepb::FollowRequest());
  if (absl::IsUnimplemented(response.status())) return false;
  if (!response.ok()) return response.status();
  return status::ChangesSource(response->plan());
}

void AnnounceAtSource(const client::Caller& caller, const std::string& change) {
  if (SharesUsersWithSource(caller).value_or(false)) {
    cli::Warn(text::Printable(change) +
              " in the source too, because both clusters have the same users");
  }
}

absl::Status CheckNotAdopting(const client::Caller& caller) {
  const auto listed = client::ListSettings(caller, pki::kAdoptionSetting);
  if (!listed.ok()) return cli::WithRootAdvice(listed.status());
  stelepb::Adoption adoption;
  if (listed->settings().empty() ||
      (adoption.ParseFromString(listed->settings(0).value()) && adoption.is_finished())) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "finish the adoption of managed TLS first; `stele status` names the members that are left");
}

absl::Status PutSetting(const client::Caller& caller, const std::string& name,
                        const std::string& value, std::optional<std::uint64_t> if_version) {
  stelepb::SettingChange change;
  change.set_name(name);
  change.set_value(value);
  change.set_check_version(if_version.has_value());
  change.set_if_version(if_version.value_or(0));
  return cli::WithRootAdvice(client::ChangeSetting(caller, change).status());
}

absl::StatusOr<std::string> DescribeRotation(const client::Caller& caller,
                                             const pki::Registry& registry) {
  constexpr std::array kSteps = {"no rotation", "step 1 of 3: the leader makes new CAs",
                                 "step 1 of 3: the members learn to trust the new CAs",
                                 "step 2 of 3: the clients get new certificates",
                                 "step 3 of 3: the members get new certificates"};
  const auto step = static_cast<std::size_t>(registry.authorities.step());
  std::string text = step < kSteps.size() ? kSteps.at(step) : "a step that needs a newer stele";
  STELE_TRY_ASSIGN(const auto listed,
                   caller.client->MemberList(/*linearizable=*/false, caller.options));
  std::set<std::string> members;
  for (const etcdserverpb::Member& member : listed.members()) {
    if (pki::HasConfirmed(registry, member.id())) continue;
    members.insert(member.name().empty() ? absl::StrCat(absl::Hex(member.id())) : member.name());
  }
  std::set<std::string> users;
  for (const auto& [name, record] : registry.clients) {
    if (pki::AwaitsRenewal(registry.authorities, record, absl::Now())) users.insert(record.user());
  }
  if (!members.empty()) {
    absl::StrAppend(&text, "; waiting for the members ", absl::StrJoin(members, ", "),
                    " (start or remove those that are down)");
  }
  if (!users.empty()) {
    absl::StrAppend(&text, "; waiting for the certificates of ", absl::StrJoin(users, ", "),
                    " (agents renew theirs; for others, run `stele cert renew DIR` or `stele cert "
                    "forget USER`)");
  }
  if (users.empty() && registry.authorities.step() == stelepb::Authorities::CLIENTS) {
    absl::StrAppend(&text, "; allowing ", absl::FormatDuration(pki::PauseBeforeNextStep(registry)),
                    " for copies of their directories");
  }
  return text::Printable(text);
}

}  // namespace stele::cluster
