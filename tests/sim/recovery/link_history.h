// Histories in which one follower's links are narrow or drop large packets, or all members are
// restarted in turn, while a dead client's lease runs out (docs/testing/simulation.md).
#pragma once

#include <cstdint>

#include "tests/sim/recovery/recovery_history.h"

namespace stele::sim {

// A function of the seed.
HistoryResult RunLinkHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
