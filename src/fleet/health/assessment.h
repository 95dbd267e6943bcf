// Whether the fleet is all right, and what to do if not. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "src/fleet/health/finding.h"
#include "src/fleet/health/overview.h"

namespace stele::fleet {

// Shows the ready instances that the network cuts off as `unreachable`, and no longer counts them.
// The scheduler does not see this, because replacing them would not repair a firewall.
void MarkUnreachable(const FleetState& state, std::map<std::string, JobOverview>& overviews);

struct Assessment {
  struct Instances {
    int64_t ready = 0;
    int64_t wanted = 0;
  };

  std::map<std::string, bool> hosts;  // whether each is up
  std::map<std::string, Instances> jobs;
  std::map<VolumeName, absl::Time> backups;  // the last one of each volume that has a schedule
  std::map<std::string, absl::Time> certificates;  // when that of each domain expires
  Findings findings;                               // problems first
};

// `snapshot` has all keys under kRoot.
Assessment Assess(const Changes& snapshot, absl::Time now);

// In the text format of Prometheus.
std::string MetricsText(const Assessment& assessment);

}  // namespace stele::fleet
