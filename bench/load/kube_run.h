// The Kubernetes-shaped workload: one client writes objects, lists them in three ways, and updates
// them while it watches. Each step is measured separately, and every response is checked.
#pragma once

#include <atomic>
#include <string_view>

#include "absl/status/statusor.h"
#include "bench/load/endpoint.h"
#include "bench/load/options.h"
#include "bench/load/run.h"

namespace stele::load {

inline constexpr std::string_view kKubeWorkload = "kube";

// Returns one operation for each step. The first failed request or wrong response ends the run.
absl::StatusOr<RunResult> RunKube(const Options& options, const Endpoint& endpoint,
                                  const std::atomic<bool>& stop, const OnProgress& on_progress);

}  // namespace stele::load
