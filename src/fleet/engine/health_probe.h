// Runs an instance's health check once, and waits for it.
#pragma once

#include <string>

#include "src/fleet/engine/docker_engine.h"

namespace stele::fleet {

absl::Status Probe(const DockerEngine& engine, const std::string& host_address,
                   const ContainerSpec& spec, const Container& container);

}  // namespace stele::fleet
