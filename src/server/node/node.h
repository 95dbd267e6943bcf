// One member, wired together: the only place that sees every part. Start recovers, runs the pumps
// and joins the cluster; Stop hands over and makes everything durable.
//
// The owner's thread calls Start, ServeClients and Stop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "src/server/node/client_services.h"
#include "src/server/node/cluster_join.h"
#include "src/server/node/common.h"
#include "src/server/node/conflict_watch.h"
#include "src/server/node/leadership.h"
#include "src/server/node/listeners.h"
#include "src/server/node/maintenance.h"
#include "src/server/node/peers.h"
#include "src/server/node/replica.h"
#include "src/server/node/security.h"
#include "src/server/node/threads.h"
#include "src/server/recovery/repair.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {

class Node {
 public:
  // The options outlive the node.
  explicit Node(const Options* options);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Recovers the log and the store, asks the other members whether they are what they were, and
  // takes part in elections from then on; damaged data is repaired first, which waits for the
  // others. `give_up` is asked again and again while waiting. The error is one line that names the
  // flag or the path and the cause.
  absl::Status Start(const std::function<bool()>& give_up);

  // Once this member is known to a cluster with a leader, opens the client port. `give_up` is asked
  // again and again while waiting; kCancelled when it says so.
  absl::Status ServeClients(const std::function<bool()>& give_up);

  // Hands leadership over, lets running calls finish, and makes everything durable. Idempotent.
  void Stop();

  Lifecycle& lifecycle() { return lifecycle_; }
  // REQUIRES: Start was successful.
  const Replica& replica() const { return *replica_; }
  // 0 if Start failed before the data directory was read.
  std::uint64_t member_id() const { return storage_ ? storage_->identity().self.value : 0; }

 private:
  absl::Status Open();
  void MakeRecovery();
  void MakeRooms();
  Replica::Outputs ReplicaOutputs();
  void AttachThreads();
  void EverySecond();
  MetricValues Metrics() const;

  // A part uses those above it, and is destroyed before them.
  const Common common_;
  storage::PosixFileSystem file_system_;
  Lifecycle lifecycle_;
  std::unique_ptr<DataDir> data_dir_;
  Security security_;  // its audit log outlives every call
  std::unique_ptr<BootState> boot_;
  std::unique_ptr<Bootstrapper> bootstrapper_;
  std::unique_ptr<Repair> repair_;  // the store's threads report to it until the store is closed
  std::unique_ptr<MemberStorage> storage_;
  std::unique_ptr<Threads> threads_;
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<Peers> peers_;
  std::unique_ptr<ConflictWatch> conflicts_;
  std::unique_ptr<Leadership> leadership_;
  std::unique_ptr<Maintenance> maintenance_;
  std::unique_ptr<ClusterJoin> join_;
  std::unique_ptr<ClientServices> services_;
  std::unique_ptr<Listeners> listeners_;
  bool stopped_ = false;
};

}  // namespace stele::server
