// A member that a spare has replaced, or a pod that was scaled away, asks to be added under a new
// ID (docs/membership.md). Its next start then continues as a repair does.
#pragma once

#include <functional>

#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"
#include "src/server/recovery/boot_state.h"
#include "src/server/runtime/host.h"

namespace stele::server {

struct ReturningMember {
  const Options* options;
  Host* host;
  PeerNetwork* network;
  BootState* boot;
  // Whether it asks until it gets an answer. Otherwise it asks each member once.
  bool waits;
};

// True if the cluster has the new member and the boot record says so: the process must then start
// over. Blocks, and asks `give_up` meanwhile. REQUIRES: the member was removed, and runs no Raft.
bool AskToReturn(const ReturningMember& member, const std::function<bool()>& give_up);

}  // namespace stele::server
