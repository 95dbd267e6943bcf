// The keys of a Compose file that tie one service to another: `depends_on` and `links`.
#pragma once

#include <vector>

#include "src/fleet/compose/setting.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

// `services` and `jobs` have the same order. A service that another one waits for to complete is
// run once, unless it says otherwise.
void ReadDependencies(const std::vector<Setting>& services, std::vector<JobRequest>& jobs);

}  // namespace stele::fleet::compose
