// The keys of a service that say how many instances run, where, and how they are replaced.
#pragma once

#include "src/fleet/compose/setting.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

// Reads `deploy`, and the keys of the service that it overlaps with: `scale`, `restart` and limits.
void ReadDeployment(Section& service, JobRequest& job);

}  // namespace stele::fleet::compose
