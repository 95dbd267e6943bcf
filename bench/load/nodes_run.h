// The storage traffic of a whole Kubernetes cluster, in an open loop (docs/testing/benchmarks.md).
#pragma once

#include <atomic>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "bench/load/endpoint.h"
#include "bench/load/options.h"
#include "bench/load/run.h"

namespace stele::load {

inline constexpr std::string_view kNodesWorkload = "nodes";

// Returns the operations `write`, `watch` and `list`. A missed event counts as an error. A server
// that falls behind by more than the timeout, or misses a limit of `options`, ends the run early.
absl::StatusOr<RunResult> RunNodes(const Options& options, const std::vector<Endpoint>& endpoints,
                                   const std::atomic<bool>& stop, const OnProgress& on_progress);

}  // namespace stele::load
