// One history of the recovery tier: a cluster of one to five members is set up and written to,
// mishaps strike, and an operator follows the members' advice until all serve again.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/sim/event_queue.h"
#include "tests/sim/recovery/mishaps.h"

namespace stele::sim {

struct HistoryResult {
  std::string violation;  // empty if every check held; the first word says which one failed
  Micros simulated = 0;
  std::uint64_t events = 0;
  Tally tally;
};

std::vector<std::string> DrawMemberFlags(RandomStream* random);

// Bootstraps one cluster of all machines, and waits until they are ready.
void FoundTogether(Site* site);

// Plays a history on the site, and catches its violation.
HistoryResult ResultOf(Site* site, const std::function<void(Tally*)>& play);

// A function of the seed. REQUIRES: CaptureLogs was called.
HistoryResult RunRecoveryHistory(std::uint64_t seed, bool prints_trace);

}  // namespace stele::sim
