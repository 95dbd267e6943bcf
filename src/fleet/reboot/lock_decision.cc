#include "src/fleet/reboot/lock_decision.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/reboot/host_addresses.h"
#include "src/fleet/reboot/window.h"

namespace stele::fleet::reboot {
namespace {

// `h1` is the same host as `H1.example.com`.
bool IsSameHost(const std::string& a, const std::string& b) {
  if (IsLoopbackHost(a) || IsLoopbackHost(b)) return false;
  if (IsIpAddress(a) || IsIpAddress(b)) return CanonicalAddress(a) == CanonicalAddress(b);
  return absl::StartsWithIgnoreCase(a + ".", b + ".") ||
         absl::StartsWithIgnoreCase(b + ".", a + ".");
}

bool Carries(const Claim& claim, const Voter& voter) {
  if (claim.member == kNoMember) return false;
  if (!claim.member.empty()) {
    uint64_t id = 0;
    return claim.member == voter.name || (absl::SimpleHexAtoi(claim.member, &id) && id == voter.id);
  }
  const auto matches = [&voter](const std::string& name) {
    return IsSameHost(name, voter.name) ||
           std::ranges::any_of(voter.hosts,
                               [&name](const std::string& host) { return IsSameHost(name, host); });
  };
  return claim.id == voter.name || matches(claim.id) ||
         std::ranges::any_of(claim.addresses, matches);
}

// Why the voter cannot be counted on, whatever its health; empty if it can.
std::string PlannedAbsence(const LockState& state, const Claim& claim, const Voter& voter) {
  if (Carries(claim, voter)) return "is on this host";
  for (const Group& group : state.groups) {
    for (const Holder& holder : group.holders) {
      if (Carries(holder.claim, voter) || std::ranges::contains(holder.members, voter.name)) {
        return absl::StrCat("is on ", Quoted(holder.claim.id), ", which holds the lock of group ",
                            group.name);
      }
    }
  }
  return "";
}

}  // namespace

Voters VotersOn(const Claim& claim, const Voters& voters) {
  Voters carried = voters;
  std::erase_if(carried, [&claim](const Voter& voter) { return !Carries(claim, voter); });
  return carried;
}

absl::StatusOr<std::optional<Refusal>> CheckGroup(const Group& group, absl::Time now) {
  const absl::StatusOr<Schedule> schedule = Schedule::Parse(group.windows, group.time_zone);
  if (!schedule.ok()) return absl::FailedPreconditionError(schedule.status().message());
  if (!schedule->IsOpen(now)) {
    return Refusal{Refusal::Reason::kOutsideWindow,
                   absl::StrCat("group ", group.name, " is outside its maintenance window until ",
                                schedule->NextOpening(now))};
  }
  if (std::cmp_less(group.holders.size(), group.max)) return std::nullopt;
  if (group.max == 0) {
    return Refusal{
        Refusal::Reason::kFull,
        absl::StrCat("group ", group.name,
                     " allows no holders; change that with `stele reboot-lock set-max`")};
  }
  Strings ids;
  for (const Holder& holder : group.holders) ids.push_back(Quoted(holder.claim.id));
  return Refusal{Refusal::Reason::kFull,
                 absl::StrCat("group ", group.name, " is held by ", absl::StrJoin(ids, ", "),
                              "; wait, or unlock a holder that will not return")};
}

std::optional<Refusal> CheckQuorum(const LockState& state, const Claim& claim,
                                   const Voters& voters) {
  if (VotersOn(claim, voters).empty()) return std::nullopt;
  Strings absent;
  for (const Voter& voter : voters) {
    std::string reason = PlannedAbsence(state, claim, voter);
    if (reason.empty() && !voter.problem.empty()) reason = "is unhealthy: " + voter.problem;
    if (!reason.empty()) absent.push_back(Printable(absl::StrCat(voter.name, " ", reason)));
  }
  const size_t remaining = voters.size() - absent.size();
  const size_t majority = voters.size() / 2 + 1;
  if (remaining >= majority) return std::nullopt;
  return Refusal{
      Refusal::Reason::kQuorum,
      absl::StrCat("the store needs ", majority, " of its ", voters.size(),
                   " voting members and would keep ", remaining, " (", absl::StrJoin(absent, "; "),
                   "); ",
                   voters.size() < 3 ? "add members, or accept an outage with --member none"
                                     : "wait until the others are back")};
}

std::optional<LeaderMove> PlanLeaderMove(const LockState& state, const Claim& claim,
                                         const Voters& voters) {
  const auto leaves = [&](const Voter& voter) {
    return !PlannedAbsence(state, claim, voter).empty();
  };
  const auto from =
      std::ranges::find_if(voters, [&](const Voter& each) { return each.leads && leaves(each); });
  const auto to = std::ranges::find_if(
      voters, [&](const Voter& each) { return each.problem.empty() && !leaves(each); });
  if (from == voters.end() || to == voters.end()) return std::nullopt;
  return LeaderMove{*from, *to};
}

}  // namespace stele::fleet::reboot
