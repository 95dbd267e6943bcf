#include "tests/sim/recovery/client_methods.h"

#include <memory>

#include "src/server/api/election.h"
#include "src/server/api/kv.h"
#include "src/server/api/lease.h"
#include "src/server/api/lock.h"

namespace stele::sim {

ClientMethods::ClientMethods(server::ClusterMember* member, server::Host* host)
    : watches_(&member->replica().watch_hub()) {
  server::Replica& replica = member->replica();
  server::ClientPorts ports;
  ports.facts = &replica;
  ports.proposer = &replica.proposals();
  ports.reader = &replica.reads();
  ports.lease_clock = &replica.lease_keeper();
  ports.watches = &watches_;
  ports.random = [host] { return host->RandomBits(); };
  const auto quota =
      std::make_shared<const server::Quota>(-1, ports.facts, ports.proposer, ports.reader);
  server::AddKvMethods({}, ports, quota, &rows_);
  server::AddLeaseMethods({.ttl_seconds_min = 1}, ports, quota, &rows_);
  server::AddLockMethods({ports, quota}, &rows_);
  server::AddElectionMethods({ports, quota}, &rows_);
}

}  // namespace stele::sim
