// How one copy of a volume takes the place of the others. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// The jobs that mount the volume.
Strings JobsWith(const FleetState& state, const Volume& volume);

// Returns a generation that is higher than that of every copy with this name.
int64_t NextGeneration(const FleetState& state, const std::string& name);
// Returns the active copies that `copy` would replace, including the one on its own host.
std::vector<Volume> RivalsOf(const FleetState& state, const Volume& copy);
// Writes the record unless it has changed since `state`.
Transaction RecordChange(const FleetState& state, const Volume& copy);
// Makes `copy` the one to use. Its host must have its `content` ready.
Transaction ActivateCopy(const FleetState& state, Volume copy);

// What `state` would be after the transaction.
FleetState StateAfter(FleetState state, const Transaction& transaction);

}  // namespace stele::fleet
