#include "src/stele/fleet/status_section.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/command/records/client_calls.h"
#include "src/command/session.h"
#include "src/fleet/health/assessment.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/stele/fleet/job_secrets.h"

namespace stele::fleet {

status::Finding PrintableFinding(const Finding& finding) {
  Strings lines = absl::StrSplit(finding.fix, '\n');
  for (std::string& line : lines) line = Printable(line);
  return {Printable(finding.kind), Printable(finding.subject), Printable(finding.text),
          absl::StrJoin(lines, "\n    "), finding.is_problem};
}

std::optional<status::FleetSection> ReadStatusSection(client::Client& client) {
  status::FleetSection section;
  const absl::StatusOr<Changes> snapshot = ReadSnapshot(client, kRoot);
  if (!snapshot.ok()) {
    section.error = {snapshot.status().code(), absl::IsPermissionDenied(snapshot.status())
                                                   ? absl::StrCat("this user may not read ", kRoot)
                                                   : cli::ShortReason(snapshot.status())};
    return section;
  }
  const Assessment assessment = Assess(*snapshot, absl::Now());
  section.hosts = std::ssize(assessment.hosts);
  section.jobs = std::ssize(assessment.jobs);
  for (const auto& [name, is_up] : assessment.hosts) section.hosts_up += is_up ? 1 : 0;
  FleetState state;
  state.Apply(*snapshot);
  const ShownValues shown = ShownValuesFor(/*shows_secrets=*/false);
  for (Finding each : assessment.findings) {
    // The subject may be a job or a project, and the text may quote a health check.
    each.text = JobSecrets::OfJob(state, each.subject).Masked(each.text, shown);
    if (state.projects.contains(each.subject)) {
      each.text = JobSecrets::OfProject(state, each.subject).Masked(each.text, shown);
    }
    section.findings.push_back(PrintableFinding(each));
  }
  if (section.hosts + section.jobs == 0 && section.findings.empty()) return std::nullopt;
  return section;
}

}  // namespace stele::fleet
