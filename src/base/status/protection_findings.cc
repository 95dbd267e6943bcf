#include "src/base/status/protection_findings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status/follow_findings.h"

namespace stele::status {
namespace {

// Such a cluster forwards changes of authentication, which would lock out its source's clients.
bool FollowsAnother(const Survey& survey) {
  const auto follow = FollowOf(survey);
  return follow && ChangesSource(follow->plan());
}

}  // namespace

bool LacksProtection(const Survey& survey) {
  return std::ranges::any_of(survey.members, [](const MemberState& member) {
    return member.report && member.report->is_open_by_accident();
  });
}

std::vector<Finding> ProtectionFindings(const Survey& survey) {
  if (!LacksProtection(survey)) return {};
  if (!survey.unadopted) {
    return {Found("unprotected", "",
                  "the adoption of managed TLS is unfinished, or authentication is off",
                  "the members' logs say which; on a member's host: journalctl -u stele")};
  }
  if (survey.unadopted->empty()) {
    return {Found(
        "unprotected", "", "authentication is off, so every client certificate can do anything",
        FollowsAnother(survey)
            ? "this cluster has the users of its source, so turn it on only after the move; to "
              "leave it off until then: stele cluster auth off"
            : "stele cluster auth on; to leave it off on purpose: stele cluster auth off")};
  }
  return {
      Found("unprotected", "",
            absl::StrCat("the adoption of managed TLS is unfinished, and waits for ",
                         absl::StrJoin(*survey.unadopted, ", ")),
            "restart one at a time with --adopt, --join and a token from: stele member invite")};
}

}  // namespace stele::status
