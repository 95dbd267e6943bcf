#include "src/base/status/spare_findings.h"

#include <algorithm>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/base/text/printable.h"

namespace stele::status {
namespace {

using stelepb::SpareReport;

std::string RoundedTime(std::int64_t milliseconds) {
  const absl::Duration time = absl::Milliseconds(milliseconds);
  const absl::Duration unit = time < absl::Minutes(2) ? absl::Seconds(1) : absl::Minutes(1);
  return absl::FormatDuration(std::max(absl::Floor(time + unit / 2, unit), unit));
}

std::string NameOfId(const Survey& survey, std::uint64_t id) {
  const auto member = std::ranges::find(survey.members, id, &MemberState::id);
  return member == survey.members.end() ? absl::StrCat(absl::Hex(id)) : NameOf(*member);
}

Finding SilenceFinding(const Survey& survey, const SpareReport& spares,
                       const SpareReport::SilentVoter& voter) {
  const std::string name = NameOfId(survey, voter.id());
  const std::string silence =
      absl::StrCat(name, " has been silent for ", RoundedTime(voter.silent_ms()), "; ");
  switch (voter.obstacle()) {
    case SpareReport::NONE:
      return Found("voter-silent", name,
                   absl::StrCat(silence, NameOfId(survey, voter.spare_id()), " replaces it in ",
                                RoundedTime(voter.replaced_in_ms())),
                   "wait; to keep it: stele cluster hold --for 1h");
    case SpareReport::HOLD:
      return Found(
          "voter-silent", name,
          absl::StrCat(silence, "replacement is on hold for ", RoundedTime(spares.hold_left_ms())),
          "to end the hold: stele cluster hold --for 0");
    case SpareReport::REBOOT_LOCK:
      return Found("voter-silent", name,
                   silence + "it is not replaced while its host holds the reboot lock",
                   "if the host is lost, find its lock with stele reboot-lock status, then: stele "
                   "reboot-lock unlock ID --group GROUP");
    case SpareReport::NO_SPARE:
      return Found("no-spare", name, silence + "there is no healthy spare to replace it",
                   "start it, or add a member");
    default:
      return Found("voter-silent", name, silence + "replacement is off",
                   "stele cluster set --replace-after 10m");
  }
}

}  // namespace

const SpareReport* SparesOf(const Survey& survey) {
  for (const MemberState& member : survey.members) {
    if (member.report && member.report->has_spares()) return &member.report->spares();
  }
  return nullptr;
}

std::vector<Finding> SpareFindings(const Survey& survey) {
  const SpareReport* const spares = SparesOf(survey);
  std::vector<Finding> findings;
  if (spares == nullptr) return findings;
  for (const SpareReport::SilentVoter& voter : spares->silent_voters()) {
    findings.push_back(SilenceFinding(survey, *spares, voter));
  }
  if (spares->replace_after_ms() == 0 || !findings.empty()) return findings;
  if (spares->healthy_spares().empty()) {
    const bool is_managed = std::ranges::any_of(survey.members, [](const MemberState& member) {
      return member.report && member.report->renews_certificates();
    });
    findings.push_back(
        Found("no-spare", "", "there is no healthy spare, so a lost voter would not be replaced",
              is_managed ? "add a member: stele member invite"
                         : "add a member: stele member add NAME --learner --peer-urls URL"));
  }
  if (spares->hold_left_ms() > 0) {
    findings.push_back(Found("replacement-hold", "",
                             "replacement is on hold for " + RoundedTime(spares->hold_left_ms()),
                             "to end that: stele cluster hold --for 0"));
  }
  return findings;
}

std::vector<Finding> IssuedCertificateFindings(const Survey& survey) {
  bool rotates = false;
  std::int64_t expiring = 0;
  std::set<std::string> removed;
  for (const MemberState& member : survey.members) {
    if (!member.report) continue;
    rotates |= member.report->rotates_authorities();
    expiring = std::max(expiring, member.report->expiring_client_certificates());
    removed.insert_range(member.report->removed_key_holders());
  }
  std::vector<Finding> findings;
  if (!removed.empty()) {
    findings.push_back(Found(
        "ca-exposed", "",
        "removed members had the keys of the CAs: " + text::Printable(absl::StrJoin(removed, ", ")),
        "stele cert rotate-ca"));
  }
  if (rotates) {
    findings.push_back(Found("ca-rotation", "", "the CAs are being rotated", "stele cert status"));
  }
  if (expiring > 0) {
    findings.push_back(
        Found("client-certificates", "",
              absl::StrCat("client certificates that have expired or will soon: ", expiring),
              "stele cert status; then stele cert renew DIR, or after the expiry stele cert issue "
              "USER, or stele cert forget USER"));
  }
  return findings;
}

}  // namespace stele::status
