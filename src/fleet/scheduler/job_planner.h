// Plans one job: fills its slots, and replaces the instances that are outdated or must move. One
// plan starts at most one instance in each slot.
#pragma once

#include <vector>

#include "src/fleet/scheduler/planning.h"

namespace stele::fleet {

struct JobProgress {
  // Every instance is up to date, stable and where it belongs.
  bool is_settled = true;
  // A replacement is starting.
  bool is_moving = false;
};

// Adds the job's actions to the plan. `job` is null if its record was deleted.
JobProgress PlanJob(Planning& planning, const Job* job, std::vector<Placed>& instances);

}  // namespace stele::fleet
