#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/fleet/health/assessment.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

using Samples = std::map<std::string, int64_t>;  // by their labels

std::string Label(const char* name, const std::string& value) {
  return absl::StrCat(
      name, "=\"",
      absl::StrReplaceAll(Printable(value), {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}}), "\"");
}

std::string Gauge(const char* name, const char* help, const Samples& samples) {
  std::string text = absl::StrCat("# HELP ", name, " ", help, "\n# TYPE ", name, " gauge\n");
  for (const auto& [labels, value] : samples) {
    absl::StrAppend(&text, name, labels.empty() ? "" : absl::StrCat("{", labels, "}"), " ", value,
                    "\n");
  }
  return text;
}

}  // namespace

std::string MetricsText(const Assessment& assessment) {
  Samples problems;
  for (const Finding& each : assessment.findings) {
    if (each.is_problem) {
      ++problems[absl::StrCat(Label("kind", each.kind), ",", Label("name", each.subject))];
    }
  }
  Samples hosts;
  for (const auto& [name, is_up] : assessment.hosts) hosts[Label("name", name)] = is_up ? 1 : 0;
  Samples ready;
  Samples wanted;
  for (const auto& [name, instances] : assessment.jobs) {
    ready[Label("name", name)] = instances.ready;
    wanted[Label("name", name)] = instances.wanted;
  }
  Samples backups;
  for (const auto& [volume, time] : assessment.backups) {
    backups[absl::StrCat(Label("host", volume.second), ",", Label("name", volume.first))] =
        std::max<int64_t>(0, absl::ToUnixSeconds(time));
  }
  Samples certificates;
  for (const auto& [domain, time] : assessment.certificates) {
    certificates[Label("name", domain)] = absl::ToUnixSeconds(time);
  }
  return absl::StrCat(
      Gauge("stele_fleet_healthy", "Whether the fleet has no problem.",
            {{"", problems.empty() ? 1 : 0}}),
      Gauge("stele_fleet_problems", "The problems that stele status lists.", problems),
      Gauge("stele_fleet_host_up", "Whether the host's agent holds its lease.", hosts),
      Gauge("stele_fleet_job_ready_instances",
            "Instances that are ready and reachable, or have finished.", ready),
      Gauge("stele_fleet_job_wanted_instances", "Instances that the job should have.", wanted),
      Gauge("stele_fleet_volume_backup_timestamp_seconds",
            "When the last backup of the volume was made, or 0.", backups),
      Gauge("stele_fleet_certificate_expiry_timestamp_seconds",
            "When the certificate of the domain expires.", certificates));
}

}  // namespace stele::fleet
