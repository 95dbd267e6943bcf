// Histories without damage: members with slow WALs lose power just after they have applied a change
// of members or settings, while clients write. Any majority must then serve every write.
#pragma once

#include <cstdint>

#include "tests/sim/recovery/recovery_history.h"

namespace stele::sim {

// Functions of the seed. REQUIRES: CaptureLogs was called.
HistoryResult RunPowerCutHistory(std::uint64_t seed, bool prints_trace);
// The same, but a boot record may be ahead of its WAL, as release 0.4.0 can leave it.
HistoryResult RunEarlyBootRecordHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
