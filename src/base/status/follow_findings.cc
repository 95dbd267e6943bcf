#include "src/base/status/follow_findings.h"

#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/text/printable.h"

namespace stele::status {
namespace {

using stelepb::FollowPlan;
using stelepb::FollowReport;

std::string FollowFix(const FollowReport& report, const std::string& problem) {
  const FollowPlan& plan = report.plan();
  if (absl::StrContains(problem, "without --follow")) {
    return "restart the member with --follow and the client URLs of the other cluster";
  }
  if (absl::StrContains(problem, "may have returned")) {
    return "let this cluster reach etcd; only if no client has moved there: stele follow finish";
  }
  if (absl::StrContains(problem, "refuses this member")) {
    return "correct the member's --follow-user, --follow-password-file or certificates";
  }
  if (absl::StrContains(problem, "revision of its own")) {
    return "etcd is frozen and keeps those writes. To stay here, copy them and run: stele follow "
           "finish. To use etcd instead, see following.md";
  }
  if (absl::StrContains(problem, "most members of the source")) {
    return "replace that member of the source, then start all members here with empty data "
           "directories and --follow";
  }
  if (plan.phase() == FollowPlan::PROMOTED) {
    return "see following.md; to forget the former source: stele follow finish";
  }
  if (absl::StrContains(problem, "members that it lacks")) {
    return "restart the members, one at a time, with the source's present URLs in --follow";
  }
  if (plan.phase() == FollowPlan::DEMOTED) {
    return "see `stele follow status` at that cluster. If it still follows, it unfreezes this one "
           "once it reaches it. If it is promoted or lost, see following.md";
  }
  if (!plan.halt().empty()) {
    return "to take the other cluster's data, save a snapshot and start all members with empty "
           "data directories and --follow. To give that data up: stele follow promote --force";
  }
  if (!absl::StrContains(problem, "cannot reach")) return "see Problems in following.md";
  return absl::StrCat(
      "repair the source or the network",
      report.has_copy() ? "; only if it is lost: stele follow promote --force" : "");
}

}  // namespace

std::optional<FollowReport> FollowOf(const Survey& survey) {
  std::optional<FollowReport> found;
  std::map<std::string, std::vector<std::string>> names;  // by problem
  for (const MemberState& member : survey.members) {
    if (!member.report || !member.report->has_follow()) continue;
    const FollowReport& report = member.report->follow();
    if (!found || (report.leads() && member.report->leader() == member.id)) found = report;
    for (const std::string& problem : report.problems()) {
      names[text::Printable(problem)].push_back(NameOf(member));
    }
  }
  if (!found) return found;
  found->clear_problems();
  for (const auto& [problem, members] : names) {
    found->add_problems(absl::StrCat(absl::StrJoin(members, ", "), ": ", problem));
  }
  return found;
}

bool ChangesSource(const FollowPlan& plan) {
  return plan.phase() == FollowPlan::FOLLOWING || plan.phase() == FollowPlan::FREEZING ||
         (plan.keeps_source() && plan.halt().empty());
}

std::vector<Finding> FollowFindings(const FollowReport& report) {
  std::vector<Finding> findings;
  for (const std::string& problem : report.problems()) {
    findings.push_back(Found("follow", "", problem, FollowFix(report, problem)));
  }
  if (!report.has_copy()) {
    findings.push_back(Found("follow-copy", "",
                             "the copy of the source is not complete, so no keys are served",
                             "wait; stele follow status"));
  }
  return findings;
}

}  // namespace stele::status
