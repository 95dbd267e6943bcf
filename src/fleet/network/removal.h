// Removes the container network from a host, for --network=off. Needs no store.
#pragma once

#include <filesystem>
#include <stop_token>

#include "src/fleet/engine/docker_api.h"
#include "src/fleet/network/mirror.h"

namespace stele::fleet::network {

// Does nothing unless an agent with this `directory` has had the network, and no other agent has it
// now. Routes and published ports end immediately. The engine's network can go only after its
// containers, so the call tries again until that succeeds or it is stopped.
void RemoveNetwork(const std::stop_token& stop, const std::filesystem::path& directory,
                   const DockerApi& engine, const Log& info);

}  // namespace stele::fleet::network
