// What the parts of the scheduler share while they make one plan.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "src/fleet/scheduler/cluster.h"
#include "src/fleet/scheduler/data_map.h"
#include "src/fleet/scheduler/plan.h"

namespace stele::fleet {

struct Planning {
  const FleetState& state;
  const Timing& timing;
  Cluster cluster;
  DataMap data;
  // JudgeMissingHosts in plan.cc decides when a missing host is lost, and when it is forgotten.
  std::set<std::string> lost_hosts = {};       // their instances may start elsewhere
  std::set<std::string> forgotten_hosts = {};  // their assignments are deleted in any case
  Plan plan = {};
};

// Whether the current or the previous version is a task. Returning such a job to its previous
// version would run an old task again.
bool IsOrWasTask(const Job& job);

// The version that new instances get.
const JobVersion& TargetOf(const Job& job);

// Whether an instance must be gone before its successor starts.
bool StopsFirst(const JobSpec& spec, bool has_image_volumes = false);

// The digest to which the version is pinned on this host; empty if there is none yet.
std::string ImageOf(const JobVersion& version, const Host& host);

absl::Time EndOfSlot(const Job& job, int64_t slot);

// Makes a new assignment, and adds it to the host's load and to the data map.
Action StartAction(Planning& planning, const JobData& data, const Demand& demand, int64_t slot,
                   HostLoad& load, const Placed* replaces, const Strings& tried = {});

// If the predecessor had the first published port open, the new instance is not ready without it.
void KeepPortOpen(const Placed& predecessor, Assignment& assignment);

}  // namespace stele::fleet
