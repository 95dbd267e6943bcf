#include "src/server/monitoring/finding_metrics.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "src/base/status/cluster_findings.h"

namespace stele::server {

void AddFindingMetrics(const MetricValues& values, const stelepb::ReportResponse& report,
                       Families* families) {
  status::Survey survey;
  survey.has_quorum = true;  // a member cannot tell a lost quorum from being cut off
  survey.alarms = values.alarms;
  status::MemberState& self = survey.members.emplace_back();
  self.id = values.node.member_id;
  self.report = report;
  if (self.report->has_refusing_quota()) self.refusing_quotas = {"a quota"};
  const std::vector<status::Finding> findings = status::ClusterFindings(survey, absl::Now());
  families->Begin(prometheus::MetricType::Gauge, "stele_finding",
                  "1 while `stele status` reports a finding of this kind for this member.");
  for (const status::KindRow& kind : status::kKinds) {
    if (kind.finder != status::KindRow::kMember) continue;
    const std::string name(kind.name);
    const bool is_found = std::ranges::contains(findings, name, &status::Finding::kind);
    families->Sample(is_found ? 1 : 0, {{"kind", name}});
  }
}

}  // namespace stele::server
