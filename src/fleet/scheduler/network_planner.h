// Keeps the records in model/network.h in step with the jobs and the assignments.
#pragma once

#include <vector>

#include "src/fleet/scheduler/plan.h"

namespace stele::fleet {

// An endpoint is not among these while its assignment is written or deleted, but goes with that.
std::vector<Action> PlanNetwork(const FleetState& state);

Endpoint EndpointOf(const Assignment& assignment);

}  // namespace stele::fleet
