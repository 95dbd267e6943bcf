// When a domain or a port passes to another job, its holder serves until that job is ready. Pure.
#pragma once

#include <vector>

#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {

// The removed services that stop only after the changes have succeeded.
Words LingeringOrphans(FleetState state, Words orphans, const std::vector<JobChange>& changes);

// Whether the change only passes visitors on, so that it can follow the others.
bool OnlyPassesVisitors(const JobChange& change, const std::vector<JobChange>& changes);

}  // namespace stele::fleet
