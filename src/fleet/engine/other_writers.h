// Finds containers that write to a volume, and that this agent cannot stop: those of another agent,
// of a former name of the host, or of a person.
#pragma once

#include <string>

#include "src/fleet/engine/docker_api.h"

namespace stele::fleet {

// For a consistent copy of the volumes.
absl::Status CheckNoOtherWriter(const DockerApi& api, const std::string& host,
                                const Strings& volumes);
// Before a start. External volumes and host paths are meant to be shared, so for those only
// containers of the same job count. A container that no agent made only causes a warning.
absl::Status CheckNoOtherWriter(const DockerApi& api, const Assignment& assignment);

}  // namespace stele::fleet
