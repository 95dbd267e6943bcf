// How a member without data, and without an --initial-cluster, gets into its cluster: with --join,
// or as a pod of a StatefulSet (docs/internals/joining.md). Runs before the Node starts.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "src/server/flags/options.h"

namespace stele::server {

// With --replicas, lists the other pods as the known members.
absl::Status ListPods(Options* options);

// Unless the member has data, waits until the cluster of its known members lists its peer URLs, and
// sets the options with which it joins. Only pod 0 may found a cluster instead, once all other pods
// have said that they have no data either. Cancelled when `give_up` says so.
absl::Status FindCluster(Options* options, const std::function<bool()>& give_up);

}  // namespace stele::server
