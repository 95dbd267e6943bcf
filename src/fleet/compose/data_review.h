// What applying a project means for the data that the fleet already has. Pure.
#pragma once

#include "src/fleet/compose/installation.h"

namespace stele::fleet {

// For jobs and volumes that have their final names: sets the sharers, finds the orphans that were
// renamed, and warns of data that would be passed over.
void ReviewData(const ComposeFile& file, const FleetState& state, Installation& installation);

}  // namespace stele::fleet
