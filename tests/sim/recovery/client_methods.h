// The client port of a simulated member: the daemon's handlers for keys, leases, locks and
// elections.
#pragma once

#include "src/server/api/method_rows.h"
#include "src/server/member/cluster_member.h"
#include "src/server/watch/internal_watch.h"

namespace stele::sim {

class ClientMethods {
 public:
  // Both outlive the calls.
  ClientMethods(server::ClusterMember* member, server::Host* host);

  const server::MethodTable* table() const { return &rows_; }

 private:
  server::HubWatchSource watches_;
  server::MethodRows rows_;
};

}  // namespace stele::sim
