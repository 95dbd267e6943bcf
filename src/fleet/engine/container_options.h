// The parts of a new container's settings that come from its mounts and its EngineOptions. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "src/fleet/model/host.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {

// These add to the HostConfig of /containers/create. `paths` has the host path for each target that
// the agent provides itself.
void AddMounts(const Assignment& assignment, const StringMap& paths, const Strings& image_volumes,
               Json& host);
void AddOptions(const EngineOptions& options, Json& host);
// `default_driver` is the engine's; empty for podman, which takes a size with any driver.
void AddLogging(const EngineOptions& options, const std::string& default_driver, int64_t max_bytes,
                Json& host);

// With Swarm's templates replaced in the environment and the host name, if the job asks for that.
Assignment WithTemplatesFilled(Assignment assignment);

}  // namespace stele::fleet
