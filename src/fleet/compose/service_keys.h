// Reads one service of a Compose file.
#pragma once

#include <string>

#include "src/fleet/compose/project.h"
#include "src/fleet/compose/variables.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

// The name of the job for a service: lower case, with `-` for `.`.
std::string JobNameOf(const std::string& service);

// The result is usable only if `report` has no errors.
JobRequest ReadService(const Setting& service, const Project& project, Report& report);

// For a job that is complete, with what other services have added to it.
void CheckService(const Setting& service, const JobRequest& job);

}  // namespace stele::fleet::compose
