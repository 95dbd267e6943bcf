// Keeps the records in model/network.h in step with the jobs and the assignments.
#pragma once

#include <vector>

#include "src/fleet/scheduler/plan.h"

namespace stele::fleet {

// Returns the changes to those records. An endpoint whose assignment is being written or deleted is
// left out, because it changes together with the assignment.
std::vector<Action> PlanNetwork(const FleetState& state);

Endpoint EndpointOf(const Assignment& assignment);

}  // namespace stele::fleet
