#include "src/stele/status/verdict.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/finalization.h"
#include "src/command/go_text.h"
#include "src/stele/status/backup_text.h"
#include "src/stele/status/follow_text.h"
#include "src/stele/status/protection_findings.h"
#include "src/stele/status/slow_findings.h"
#include "src/stele/status/spare_findings.h"
#include "src/text/printable.h"

namespace stele::status {
namespace {

using Report = stelepb::ReportResponse;

// The members are asked at slightly different times, so a small lag means nothing.
constexpr std::uint64_t kLagEntriesMax = 10'000;
constexpr double kQuotaShareMax = 0.8;
constexpr absl::Duration kCertificateProblem = absl::Hours(7 * 24);
constexpr absl::Duration kCertificateNote = absl::Hours(30 * 24);

std::string Size(std::int64_t bytes) {
  return cli::FormatByteSize(static_cast<std::uint64_t>(bytes));
}

// A member whose client URL cannot be reached from here may still take part in the cluster.
bool IsConnectedToLeader(const Survey& survey, const MemberState& member) {
  return std::ranges::any_of(survey.members, [&](const MemberState& other) {
    if (!other.report || !survey.has_quorum) return false;
    if (other.report->leader() == member.id) return true;
    const auto& peers = other.report->connected_peers();
    return other.report->leader() == other.id && std::ranges::count(peers, member.id) > 0;
  });
}

bool Votes(const Survey& survey, const MemberState& member) {
  if (member.is_learner) return false;
  if (!member.report) return IsConnectedToLeader(survey, member);
  if (HasHungDisk(*member.report)) return false;
  return !member.report->in_quarantine() && (member.report->leader() != 0 || !survey.has_quorum);
}

bool AwaitsFinalization(const MemberState& member) {
  return member.report && member.report->upgrade() == Report::REVERSIBLE;
}

class Findings {
 public:
  Findings(const Survey& survey, absl::Time now) : survey_(survey), now_(now) {}

  std::vector<Finding> Collect() {
    findings_ = ProtectionFindings(survey_);
    for (const std::string& endpoint : survey_.duplicates) {
      Problem(text::Printable(endpoint) +
                  " is a separate store with this cluster's IDs, as after restoring a single "
                  "member on several hosts",
              "stop all stores but one, save their newer writes, and add their hosts to that one "
              "with empty data directories");
    }
    for (const etcdserverpb::AlarmMember& alarm : survey_.alarms) CheckAlarm(alarm);
    for (Finding& finding : SpareFindings(survey_)) findings_.push_back(std::move(finding));
    for (Finding& each : IssuedCertificateFindings(survey_)) findings_.push_back(std::move(each));
    for (Finding& finding : SlowFindings(survey_)) findings_.push_back(std::move(finding));
    std::set<std::string> versions;
    for (const MemberState& member : survey_.members) {
      if (!member.report) {
        CheckAbsent(member);
        continue;
      }
      versions.insert(text::Printable(member.report->version()));
      CheckRaft(member);
      CheckSpace(member);
      CheckCertificate(member, "client", member.report->client_certificate_end_ms());
      CheckCertificate(member, "peer", member.report->peer_certificate_end_ms());
      if (const std::int64_t slow = member.report->slow_watchers(); slow > 0) {
        Note(absl::StrCat(NameOf(member), " has ", Counted(slow, "slow watcher")),
             "stele watchers");
      }
    }
    if (const auto backup = BackupOf(survey_); backup && !BackupProblem(*backup).empty()) {
      Problem(BackupProblem(*backup),
              "repair the storage or the access to it; uploads then resume");
    }
    const stelepb::BackupReport backup = BackupOf(survey_).value_or(stelepb::BackupReport());
    for (const std::string& problem : backup.problems()) {
      Problem(problem, "correct that, then run: stele backup now");
    }
    if (const auto follow = FollowOf(survey_)) {
      for (Finding& finding : FollowFindings(*follow)) findings_.push_back(std::move(finding));
    }
    CheckQuotas();
    if (versions.size() > 1) {
      Note("the members run different versions: " + absl::StrJoin(versions, ", "),
           "upgrade the others one at a time (upgrading.md)");
    } else if (std::ranges::any_of(survey_.members, AwaitsFinalization)) {
      Note(absl::StrCat("the upgrade is not finalized, so the cluster can go back to ",
                        kPreviousRelease),
           "to keep this release and use all of its features: stele cluster finalize");
    }
    std::stable_partition(findings_.begin(), findings_.end(),
                          [](const Finding& finding) { return finding.is_problem; });
    return std::move(findings_);
  }

 private:
  void Problem(std::string text, std::string fix) {
    findings_.push_back({true, std::move(text), std::move(fix)});
  }
  void Note(std::string text, std::string fix) {
    findings_.push_back({false, std::move(text), std::move(fix)});
  }
  static std::string MakeRoom(const std::string& then) {
    return absl::StrCat("delete keys, or drop history: stele compaction REVISION && ",
                        "stele defrag --cluster", then);
  }

  void CheckAlarm(const etcdserverpb::AlarmMember& alarm) {
    const auto member = std::ranges::find(survey_.members, alarm.memberid(), &MemberState::id);
    const std::string name = member == survey_.members.end()
                                 ? absl::StrCat(absl::Hex(alarm.memberid()))
                                 : NameOf(*member);
    if (alarm.alarm() == etcdserverpb::NOSPACE) {
      Problem(absl::StrCat("writes are rejected: ", name, " has reached its quota (NOSPACE)"),
              MakeRoom(" && stele alarm disarm"));
    } else {
      Problem(absl::StrCat("writes are rejected: the data of ", name, " differs (CORRUPT)"),
              "replace the member (repair.md), then: stele alarm disarm");
    }
  }

  void CheckAbsent(const MemberState& member) {
    const std::string remove = absl::StrCat("stele member remove ", absl::Hex(member.id));
    const std::string endpoint = text::Printable(member.endpoint);
    const std::string error = text::Printable(member.error);
    const std::string where =
        (absl::StrContains(error, endpoint) ? ": " : " at " + endpoint + ": ") + error;
    if (member.endpoint.empty()) {
      Problem(NameOf(member) + " was added but has never started", "start it, or: " + remove);
    } else if (IsConnectedToLeader(survey_, member)) {
      Note(absl::StrCat(NameOf(member), " is connected to the cluster but does not answer", where),
           "name an address that this host can reach with --endpoints");
    } else if (absl::StrContains(error, "user name is empty")) {
      Problem(
          absl::StrCat(NameOf(member), " runs, but wants a login", where),
          "give --user; during an adoption, see stele endpoint health with the former settings");
    } else {
      Problem(absl::StrCat(NameOf(member), " does not answer", where),
              absl::StrCat("on its host: systemctl start stele",
                           survey_.has_quorum ? "; if it is lost: " + remove : ""));
    }
  }

  void CheckRaft(const MemberState& member) {
    const Report& report = *member.report;
    const std::string name = NameOf(member);
    const std::string read_log = "on its host: journalctl -u stele";
    if (report.in_quarantine()) {
      Problem(name + " is being repaired, and does not vote until it has caught up",
              "wait; to follow it, " + read_log);
    } else if (survey_.has_quorum && report.leader() == 0 && !HasHungDisk(report)) {
      Problem(name + " is cut off from the leader", "check its peer URL and network; " + read_log);
    } else if (const std::uint64_t lag = LagOf(survey_, member); lag > kLagEntriesMax) {
      Problem(absl::StrCat(name, " is ", lag, " entries behind"),
              "check its disk and network; " + read_log);
    }
    if (report.history_conflicts() > 0) {
      Problem(name + " has refused a member with a different history",
              "its log names the command; " + read_log);
    }
    if (report.set_aside_directories() > 0) {
      Note(name + " keeps data that a repair has set aside",
           "its log names the directory; save it with: stele snapshot save --data-dir DIR FILE, "
           "then remove it");
    }
  }

  void CheckSpace(const MemberState& member) {
    const Report& report = *member.report;
    if (report.disk_level() != Report::ENOUGH) {
      Problem(absl::StrCat(NameOf(member), " rejects writes: its disk has only ",
                           Size(report.disk_free_bytes()), " free"),
              "free disk space on its host, or " + MakeRoom(""));
    }
    const auto quota = static_cast<double>(report.quota_bytes());
    if (quota > 0 && static_cast<double>(BytesInUse(report)) > kQuotaShareMax * quota) {
      Problem(absl::StrCat(NameOf(member), " uses ", Size(BytesInUse(report)), " of its quota of ",
                           Size(report.quota_bytes())),
              "raise --quota-backend-bytes, or " + MakeRoom(""));
    }
  }

  // A quota that refuses does its job, so the cluster can still be healthy.
  void CheckQuotas() {
    std::set<std::string> names;
    for (const MemberState& member : survey_.members) {
      names.insert(member.refusing_quotas.begin(), member.refusing_quotas.end());
    }
    for (const std::string& name : names) {
      Note(name + " has refused requests in the last five minutes",
           "see its use with stele quota list, and raise it with stele quota set");
    }
  }

  void CheckCertificate(const MemberState& member, const std::string& port, std::int64_t end_ms) {
    const absl::Duration left = absl::FromUnixMillis(end_ms) - now_;
    if (end_ms == 0 || left > kCertificateNote) return;
    if (member.report->renews_certificates()) {
      if (left > absl::ZeroDuration()) return;
      return Problem(absl::StrCat(NameOf(member), " has not renewed its ", port, " certificate"),
                     "check its clock and disk; on its host: journalctl -u stele");
    }
    const std::string when = left < absl::ZeroDuration() ? "has expired"
                             : left < absl::Hours(24)
                                 ? "expires within a day"
                                 : "expires in " + Counted(left / absl::Hours(24), "day");
    findings_.push_back({left < kCertificateProblem,
                         absl::StrCat("the ", port, " certificate of ", NameOf(member), " ", when),
                         absl::StrCat("replace the files of --", port == "peer" ? "peer-" : "",
                                      "cert-file and its key; no restart is needed")});
  }

  const Survey& survey_;
  const absl::Time now_;
  std::vector<Finding> findings_;
};

Verdict JudgeWithoutMembers(const Survey& survey) {
  const auto unavailable = [&survey](const std::string& cause, const std::string& fix) {
    return Verdict{.health = Health::kUnavailable,
                   .headline = "unavailable, " + cause,
                   .findings = {{true, text::Printable(survey.error), fix}}};
  };
  if (survey.refusal == Refusal::kLogin) {
    return unavailable("the login was refused",
                       "give a valid user and password with --user; the cluster may be healthy");
  }
  if (survey.refusal == Refusal::kTls) {
    return unavailable("the TLS handshake failed",
                       "check --cacert, --cert, --key and --endpoints; the cluster may be healthy");
  }
  return unavailable(
      "no member answers",
      "check --endpoints and your credentials; on a member's host: systemctl status stele");
}

}  // namespace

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

std::string RoleOf(const Survey& survey, const MemberState& member) {
  if (!member.report) {
    if (member.endpoint.empty()) return "not started";
    return IsConnectedToLeader(survey, member) ? "unreachable" : "down";
  }
  if (member.is_learner) return SparesOf(survey) == nullptr ? "learner" : "spare";
  if (member.report->leader() == 0) return "no leader";
  return member.report->leader() == member.id ? "leader" : "follower";
}

Verdict Judge(const Survey& survey, absl::Time now) {
  if (survey.members.empty()) return JudgeWithoutMembers(survey);
  Verdict verdict;
  verdict.findings = Findings(survey, now).Collect();
  const auto voters = std::ranges::count(survey.members, false, &MemberState::is_learner);
  const auto voting = std::ranges::count_if(
      survey.members, [&](const MemberState& member) { return Votes(survey, member); });
  const auto majority = voters / 2 + 1;
  if (!survey.has_quorum) {
    verdict.health = Health::kUnavailable;
    verdict.headline = absl::StrCat("unavailable, no quorum (", voting, " of ", voters,
                                    " members are up, ", majority, " needed)");
    verdict.findings.insert(
        verdict.findings.begin(),
        {true, "the cluster cannot commit writes",
         voting >= majority
             ? "check the network between the members; on their hosts: journalctl -u stele"
             : "start the other members; only if they are permanently lost: steled "
               "--force-new-cluster (membership.md)"});
    return verdict;
  }
  verdict.can_lose = static_cast<int>(std::max<std::ptrdiff_t>(0, voting - majority));
  if (survey.lacks_source) {
    verdict.health = Health::kUnavailable;
    verdict.headline = "unavailable, requests cannot be passed on to the followed cluster";
    return verdict;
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
