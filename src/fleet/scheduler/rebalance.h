// Evens out the hosts, one instance at a time, when one has returned or was added.
#pragma once

#include <vector>

#include "src/fleet/scheduler/planning.h"

namespace stele::fleet {

// Starts one replacement on a better host, if there is one. The job must be settled.
//
// A move must improve the spread of the job over its groups; or leave that and improve its spread
// over hosts; or leave both and even out the hosts' totals. So moves never undo each other.
bool Rebalance(Planning& planning, const Job& job, std::vector<Placed>& instances);

}  // namespace stele::fleet
