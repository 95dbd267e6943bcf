// Finds a member that responds, before a request is entrusted to it. Internal to src/client.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "src/client/boot_time.h"
#include "src/client/connections.h"

namespace stele::client {

// Sends a health check to the candidates in order, each when the one before has failed or is late.
// Returns the index of the first to report a leader, or else of the first to respond at all. The
// check needs no login, disk or quorum, so a slow cluster answers it in one round trip.
std::optional<size_t> ProbeEndpoints(const std::vector<Connection>& candidates,
                                     const TimeLimit& limit);

}  // namespace stele::client
