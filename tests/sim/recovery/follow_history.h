// One history of a cluster that follows an etcd, is promoted and goes back, while both sides fail.
#pragma once

#include <cstdint>

#include "tests/sim/recovery/recovery_history.h"

namespace stele::sim {

// A function of the seed. REQUIRES: CaptureLogs was called.
HistoryResult RunFollowHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
