#include "src/base/status/survey.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::status {

std::string NameOf(const MemberState& member) {
  return member.name.empty() ? absl::StrCat(absl::Hex(member.id)) : text::Printable(member.name);
}

std::string Counted(std::int64_t count, const std::string& noun) {
  return absl::StrCat(count, " ", noun, count == 1 ? "" : "s");
}

std::uint64_t LagOf(const Survey& survey, const MemberState& member) {
  std::uint64_t committed = member.report->applied_index();
  for (const MemberState& other : survey.members) {
    if (other.report) committed = std::max(committed, other.report->commit_index());
  }
  return committed - member.report->applied_index();
}

bool IsConnectedToLeader(const Survey& survey, const MemberState& member) {
  return std::ranges::any_of(survey.members, [&](const MemberState& other) {
    if (!other.report || !survey.has_quorum) return false;
    if (other.report->leader() == member.id) return true;
    const auto& peers = other.report->connected_peers();
    return other.report->leader() == other.id && std::ranges::contains(peers, member.id);
  });
}

}  // namespace stele::status
