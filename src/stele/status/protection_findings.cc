#include "src/stele/status/protection_findings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/cluster.pb.h"
#include "src/pki/setting_names.h"

namespace stele::status {
namespace {

bool LacksProtection(const Survey& survey) {
  return std::ranges::any_of(survey.members, [](const MemberState& member) {
    return member.report && member.report->is_open_by_accident();
  });
}

}  // namespace

void AddAdoption(const client::Caller& caller, Survey* survey) {
  if (!survey->has_quorum || !LacksProtection(*survey)) return;
  const auto listed = client::ListSettings(caller, pki::kAdoptionSetting);
  if (!listed.ok()) return;
  std::vector<std::string>& names = survey->unadopted.emplace();
  stelepb::Adoption adoption;
  if (listed->settings().empty() || !adoption.ParseFromString(listed->settings(0).value()) ||
      adoption.is_finished()) {
    return;
  }
  for (const MemberState& member : survey->members) {
    if (std::ranges::count(adoption.members(), member.id) == 0) names.push_back(NameOf(member));
  }
}

std::vector<Finding> ProtectionFindings(const Survey& survey) {
  if (!LacksProtection(survey)) return {};
  if (!survey.unadopted) {
    return {{true, "the adoption of managed TLS is unfinished, or authentication is off",
             "the members' logs say which; on a member's host: journalctl -u stele"}};
  }
  if (survey.unadopted->empty()) {
    return {{true, "authentication is off, so every client certificate can do anything",
             "stele cluster auth on; to leave it off on purpose: stele cluster auth off"}};
  }
  return {{true,
           absl::StrCat("the adoption of managed TLS is unfinished, and waits for ",
                        absl::StrJoin(*survey.unadopted, ", ")),
           "restart one at a time with --adopt, --join and a token from: stele member invite"}};
}

}  // namespace stele::status
