#include "src/base/status/verdict.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/base/status/cluster_findings.h"
#include "src/base/status/slow_findings.h"
#include "src/base/status/spare_findings.h"
#include "src/base/text/printable.h"

namespace stele::status {
namespace {

bool Votes(const Survey& survey, const MemberState& member) {
  if (member.is_learner || member.refusal == Refusal::kOutOfService) return false;
  if (!member.report) return IsConnectedToLeader(survey, member);
  if (HasHungDisk(*member.report)) return false;
  // It may still vote, but the cluster cannot rely on it to take entries.
  if (survey.has_quorum && !member.report->out_of_service().empty()) return false;
  return !member.report->in_quarantine() && (member.report->leader() != 0 || !survey.has_quorum);
}

// The member decides that itself, by ServiceState::counts. Of an older release, only the outage and
// the level of the disk are known.
bool Counts(const Survey& survey, const MemberState& member) {
  return member.report && !member.report->does_not_count() && Votes(survey, member) &&
         member.report->disk_level() == stelepb::ReportResponse::ENOUGH;
}

bool Reaches(const MemberState& member, const MemberState& other) {
  const auto& peers = member.report->connected_peers();
  return peers.empty() || std::ranges::contains(peers, other.id);
}

// Of two members that reach others but not each other, only one counts.
std::ptrdiff_t CountConnected(const Survey& survey, std::vector<Finding>* findings) {
  std::vector<const MemberState*> counted;
  for (const MemberState& member : survey.members) {
    if (!Counts(survey, member)) continue;
    const auto apart = std::ranges::find_if(counted, [&](const MemberState* other) {
      return !Reaches(member, *other) && !Reaches(*other, member);
    });
    if (apart == counted.end()) {
      counted.push_back(&member);
      continue;
    }
    findings->push_back(
        Found("link-cut", NameOf(member),
              absl::StrCat(NameOf(**apart), " and ", NameOf(member), " do not reach each other"),
              "check the network and the firewall between their peer URLs"));
  }
  return std::ssize(counted);
}

void FindOneWayLinks(const Survey& survey, std::vector<Finding>* findings) {
  for (const MemberState& member : survey.members) {
    if (!member.report) continue;
    for (const stelepb::ReportResponse::FailedDial& failed : member.report->failed_dials()) {
      const auto other = std::ranges::find(survey.members, failed.member_id(), &MemberState::id);
      if (other == survey.members.end()) continue;
      findings->push_back(Found(
          "link-one-way", NameOf(member),
          absl::StrCat(
              NameOf(member), " cannot dial ", NameOf(*other),
              " and uses the connection in the other direction: ", text::Printable(failed.error())),
          absl::StrCat("check the firewalls and the name resolution from ", NameOf(member),
                       " to the peer URL of ", NameOf(*other))));
    }
  }
}

const char* QuorumFix(const Survey& survey, std::ptrdiff_t missing_voters) {
  if (missing_voters <= 0) {
    return "check the network between the members; on their hosts: journalctl -u stele";
  }
  const auto hung = std::ranges::count_if(survey.members, [](const MemberState& member) {
    return !member.is_learner && member.report && HasHungDisk(*member.report);
  });
  if (hung >= missing_voters) return "repair the disks that are named below";
  return "start the other members; only if they are permanently lost, stop one survivor and add a "
         "flag to its usual ones for one start: steled FLAGS --force-new-cluster (recovery.md)";
}

Verdict JudgeWithoutMembers(const Survey& survey) {
  const auto unavailable = [&survey](Kind kind, const std::string& cause, const std::string& fix) {
    return Verdict{.health = Health::kUnavailable,
                   .headline = "unavailable, " + cause,
                   .findings = {Found(kind, "", text::Printable(survey.error), fix)}};
  };
  if (survey.refusal == Refusal::kLogin) {
    return unavailable("access-refused", "the login was refused",
                       "give a valid user and password with --user; the cluster may be healthy");
  }
  if (survey.refusal == Refusal::kOutOfService) {
    return unavailable("no-quorum", "the members that answer are out of service",
                       "start the other members, and give all endpoints; for the cause, on a "
                       "member's host: journalctl -u stele");
  }
  if (survey.refusal == Refusal::kTls) {
    return unavailable("access-refused", "the TLS handshake failed",
                       "check --cacert, --cert, --key and --endpoints; the cluster may be healthy");
  }
  return unavailable(
      "no-answer", "no member answers",
      "check --endpoints and your credentials, and start a majority, because a member that starts "
      "answers only then; on a member's host: systemctl status stele");
}

}  // namespace

std::string RoleOf(const Survey& survey, const MemberState& member) {
  if (!member.report) {
    if (member.endpoint.empty()) return "not started";
    const bool runs =
        member.refusal == Refusal::kOutOfService || IsConnectedToLeader(survey, member);
    return runs ? "unreachable" : "down";
  }
  if (member.is_learner) return SparesOf(survey) == nullptr ? "learner" : "spare";
  if (member.report->leader() == 0) return "no leader";
  return member.report->leader() == member.id ? "leader" : "follower";
}

Verdict Judge(const Survey& survey, absl::Time now) {
  if (survey.members.empty()) return JudgeWithoutMembers(survey);
  Verdict verdict;
  verdict.findings = ClusterFindings(survey, now);
  FindOneWayLinks(survey, &verdict.findings);
  const auto voters = std::ranges::count(survey.members, false, &MemberState::is_learner);
  const auto voting = std::ranges::count_if(
      survey.members, [&](const MemberState& member) { return Votes(survey, member); });
  const auto majority = voters / 2 + 1;
  if (!survey.has_quorum) {
    verdict.health = Health::kUnavailable;
    verdict.headline = absl::StrCat("unavailable, no quorum (", voting, " of ", voters,
                                    " members are up, ", majority, " needed)");
    verdict.findings.insert(verdict.findings.begin(),
                            Found("no-quorum", "", "the cluster cannot commit writes",
                                  QuorumFix(survey, majority - voting)));
    return verdict;
  }
  const std::ptrdiff_t counting = CountConnected(survey, &verdict.findings);
  verdict.can_lose = static_cast<int>(std::max<std::ptrdiff_t>(0, counting - majority));
  if (survey.lacks_source) {
    verdict.health = Health::kUnavailable;
    verdict.headline = "unavailable, requests cannot be passed on to the followed cluster";
    return verdict;
  }
  if (voting < majority) {
    verdict.findings.insert(
        verdict.findings.begin(),
        Found("no-quorum", "",
              absl::StrCat("only ", voting, " of ", voters,
                           " voters are in service, so writes may fail although reads work"),
              "start or repair the others"));
    if (counting == 0) {
      verdict.health = Health::kUnavailable;
      verdict.headline = "unavailable, no member can commit writes";
      return verdict;
    }
  }
  const bool has_problem = std::ranges::any_of(verdict.findings, &Finding::is_problem);
  verdict.health = has_problem ? Health::kDegraded : Health::kHealthy;
  verdict.headline =
      absl::StrCat(has_problem ? "degraded, " : "healthy, ",
                   verdict.can_lose == 0 ? "cannot lose a member"
                                         : "can lose " + Counted(verdict.can_lose, "member"));
  return verdict;
}

}  // namespace stele::status
