// Decides when the rollout of a version has failed or is complete.
#pragma once

#include <optional>
#include <vector>

#include "src/fleet/scheduler/cluster.h"
#include "src/fleet/scheduler/plan.h"

namespace stele::fleet {

// Pauses or rolls back the job if too many of its new instances fail.
std::optional<Action> HaltFailedRollout(const Job& job, const std::vector<Placed>& instances);

// For a job whose instances are all up to date and stable.
Action CompleteRollout(const Job& job);

}  // namespace stele::fleet
