// The keys of a Compose file that describe mounts.
#pragma once

#include <vector>

#include "src/fleet/compose/setting.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

// Reads a service's `volumes` and `tmpfs`.
std::vector<Mount> ReadMounts(Section& service);

// Checks an entry of the top-level `volumes`.
void CheckVolumeDefinition(const Setting& definition);

}  // namespace stele::fleet::compose
