// What the hosts' reports about the network mean, and which jobs they concern. Pure.
#pragma once

#include <set>
#include <string>

#include "src/fleet/health/finding.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// Empty while no job is on the network. What a host says about a peer counts only while the probe
// that it tested is still there.
Findings NetworkFindings(const FleetState& state);

// The hosts that a job's traffic needs.
struct Reach {
  std::string job;
  std::set<std::string> own = {};       // they run its instances
  std::set<std::string> partners = {};  // they run instances on its networks, its own included
  std::set<std::string> ingress = {};   // they should serve its published ports and domains
  bool has_domains = false;
  std::set<std::string> neighbors = {};  // the other jobs that ask for one of its networks
};

// Without any hosts if the job has no instance on the network.
Reach ReachOf(const FleetState& state, const std::string& job);

enum class Impact {
  kNone,
  kWarning,  // it may be intended, or the job is served elsewhere
  kBroken,
};

Impact ImpactOf(const Finding& finding, const Reach& reach);

}  // namespace stele::fleet
