// `pull_policy: always` for a job that has not changed.
#pragma once

#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {

// Whether the job's tag names another image than the one that it runs. An agent looks, because it
// has the registry's login. Fails if that cannot be found out.
absl::StatusOr<bool> HasPushedImage(cli::Session& session, const FleetState& state, const Job& job);

}  // namespace stele::fleet
