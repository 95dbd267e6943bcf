// What else belongs to the data of a volume. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// The volumes without a name that a job has below its mount of `outer`, on the same host. Users
// take their files for a part of `outer`.
std::vector<Volume> InnerVolumesOf(const FleetState& state, const Volume& outer);

// The jobs that others wait for to complete, and that may have changed the volume's data.
Strings MigrationsOf(const FleetState& state, const Volume& volume);

// Whether the job is such a migration, and the data was replaced after its last run.
bool HasUnmigratedData(const FleetState& state, const std::string& job);

}  // namespace stele::fleet
