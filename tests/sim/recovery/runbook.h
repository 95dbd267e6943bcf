// An operator who knows nothing but what the members log, and runs the commands that they name.
#pragma once

#include <cstdint>

#include "tests/sim/recovery/mishaps.h"
#include "tests/sim/recovery/site.h"

namespace stele::sim {

// Returns when every member serves. Throws Violation if a member is stuck and names no command, or
// if the commands do not help.
void BringAllToServe(std::uint64_t seed, Site* site, Tally* tally);

// Adds a stopped member to the cluster of `at`, unless its peer URL is listed there. Returns the
// --initial-cluster for it, or nothing if the cluster refuses.
std::optional<std::string> AddUnlessListed(Site* site, Machine* at, Machine* member);

}  // namespace stele::sim
