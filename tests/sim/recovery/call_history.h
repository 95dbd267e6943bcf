// Histories in which clients with deadlines take locks, reuse lease IDs and write, while members
// freeze, crash and are put back from images (docs/testing/simulation.md).
#pragma once

#include <cstdint>

#include "tests/sim/recovery/recovery_history.h"

namespace stele::sim {

// A function of the seed. With an even one, some members announce an older apply rule.
HistoryResult RunCallHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
