// One history of a cluster with continuous backup, CA rotations, a quota and an upgrade, while its
// machines, network, clocks and bucket fail.
#pragma once

#include <cstdint>

#include "tests/sim/recovery/recovery_history.h"

namespace stele::sim {

// A function of the seed. REQUIRES: CaptureLogs was called.
HistoryResult RunFeatureHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
