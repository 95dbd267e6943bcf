// What the steps of a start work with. All of it outlives them.
#pragma once

#include <functional>
#include <memory>

#include "src/server/api/method_rows.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"
#include "src/server/recovery/boot_state.h"
#include "src/server/start/start_plan.h"

namespace stele::server {

// Serves these methods on the peer port until the result is released.
using OpenPeerPort = std::function<absl::StatusOr<std::shared_ptr<void>>(const MethodRows*)>;

struct StartContext {
  const Options& options;
  Discovery discovery;
  Host* host;
  storage::FileSystem* files;
  const DataDir* data_dir;
  PeerNetwork* network;
  BootState* boot;
  OpenPeerPort open_peer_port;
};

inline Discovery DiscoveryOf(const Options& options) {
  if (options.manages_certificates) {
    return options.is_founding ? Discovery::kNewList : Discovery::kEnrolled;
  }
  if (options.replicas > 0) return Discovery::kPods;
  return options.initial_cluster_state == "existing" ? Discovery::kExistingList
                                                     : Discovery::kNewList;
}

}  // namespace stele::server
