// The engine's network, whose bridge the containers are attached to.
#pragma once

#include "absl/status/statusor.h"
#include "src/fleet/engine/docker_api.h"
#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

// Whether it exists with the plan's subnet. Both are Unavailable if the engine does not answer.
absl::StatusOr<bool> HasEngineNetwork(const DockerApi& api, const Plan& plan,
                                      absl::Duration timeout);

// Fails while containers use it.
absl::Status DeleteEngineNetwork(const DockerApi& api);

// Replaces one with another subnet, which fails while containers use it.
absl::Status CreateEngineNetwork(const DockerApi& api, const Plan& plan);

}  // namespace stele::fleet::network
