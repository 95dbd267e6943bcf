// One history of a StatefulSet whose volumes are lost, copied, renamed, forced and restored, under
// a kubelet that restarts every pod that exits. It checks the rules of docs/internals/starting.md.
#pragma once

#include <cstdint>

#include "tests/sim/recovery/recovery_history.h"

namespace stele::sim {

HistoryResult RunPodHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
