// One run of the full tier: a cluster of daemons' rooms, its clients and its faults, all from one
// seed. First everything goes wrong for a while; then all faults end, and within 30 s the cluster
// has to come to rest. At last the whole history is judged.
#pragma once

#include <cstdint>
#include <optional>

#include "tests/sim/full/full_marks.h"
#include "tests/sim/full/full_swarm.h"
#include "tests/sim/world.h"

namespace stele::sim {

struct FullRunOptions : RunOptions {
  bool has_quotas = false;                   // quotas that only warn come and go
  std::optional<FullSwarm> full_swarm = {};  // instead of what the seed would draw
};

// Its `workload_counts` are those of FullMark.
struct FullRunResult : RunResult {
  std::uint64_t judged = 0;       // operations
  std::uint64_t quota_scans = 0;  // of recovered or received stores that had a quota
  std::uint64_t packed_txns = 0;  // committed entries that were compressed
};

// A cluster has three members unless the options say otherwise.
FullRunResult RunFullSeed(const FullRunOptions& options);
// The same as a RunFunction.
inline RunResult RunFullTier(const RunOptions& options) { return RunFullSeed({options}); }

}  // namespace stele::sim
