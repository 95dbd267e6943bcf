// One history of a cluster with spares: machines are lost, cut off and return late, and nobody but
// the leader changes the members.
#pragma once

#include <cstdint>

#include "tests/sim/recovery/recovery_history.h"

namespace stele::sim {

// A function of the seed. REQUIRES: CaptureLogs was called.
HistoryResult RunSpareHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
