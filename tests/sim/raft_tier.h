// The Raft tier: the simulated world with a toy store, and clients that write and read it.
#pragma once

#include "tests/sim/world.h"

namespace stele::sim {

RunResult RunSeed(const RunOptions& options);

}  // namespace stele::sim
