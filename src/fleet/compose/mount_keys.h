// The keys of a Compose file that describe mounts.
#pragma once

#include <vector>

#include "src/fleet/compose/project.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

// Reads a service's `volumes` and `tmpfs`. Every relative path gets a volume to stand in for it.
void ReadMounts(Section& service, const Project& project, ContainerSpec& spec);

// Marks the mounts whose users must run on one host, and takes the volume from each relative path
// that no service writes.
void ShareMounts(std::vector<JobRequest>& jobs);

}  // namespace stele::fleet::compose
