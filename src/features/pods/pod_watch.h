// Keeps a running pod's cluster and its StatefulSet one: corrects former names in the member table,
// and stops the member if other pods serve the cluster that has replaced its own.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/server/member/peers.h"
#include "src/server/replication/blocking_replica.h"
#include "src/server/runtime/repeating_task.h"
#include "src/server/start/data_guard.h"

namespace stele::server {

// Works on a thread of its own until it is destroyed.
class PodWatch {
 public:
  // All outlive this object.
  struct Dependencies {
    const Options* options;
    BlockingReplica replica;
    Peers* peers;
    const DataGuard* guard;
    Lifecycle* lifecycle;
  };

  explicit PodWatch(const Dependencies& deps);

 private:
  absl::Status RunOnce();
  std::vector<std::string> PodsOutOfTouch(const std::vector<stelepb::MemberRecord>& members);

  const Dependencies deps_;
  std::map<std::uint64_t, std::uint64_t> disconnects_;  // by member, at the last run
  RepeatingTask task_;
};

}  // namespace stele::server
