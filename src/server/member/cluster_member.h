// One member of a cluster without its ports: recovery, replication, and all that it exchanges with
// the other members. It reaches the machine only through the interfaces in Dependencies, so the
// daemon (node.h) and the simulator run the same code.
//
// StartMember calls Recover, CheckData, Join and AwaitReady, and the owner Stop. They block, and
// ask `give_up` again and again meanwhile; kCancelled when it says so. Any other error is one line
// that names the flag or the path and the cause.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/server/member/cluster_join.h"
#include "src/server/member/common.h"
#include "src/server/member/conflict_watch.h"
#include "src/server/member/feature.h"
#include "src/server/member/leadership.h"
#include "src/server/member/maintenance.h"
#include "src/server/member/peers.h"
#include "src/server/member/pod_network.h"
#include "src/server/member/replica.h"
#include "src/server/member/service_monitor.h"
#include "src/server/member/threads.h"
#include "src/server/recovery/repair.h"

namespace stele::server {

class ClusterMember final : public Member {
 public:
  // All outlive this object.
  struct Dependencies {
    const Common* common;  // has the host
    Disk* disk;
    PeerNetwork* network;
    DataDir* data_dir;
    Lifecycle* lifecycle;
    OpenPeerPort open_peer_port;  // while the member has no data
  };

  explicit ClusterMember(Dependencies deps);
  ClusterMember(const ClusterMember&) = delete;
  ClusterMember& operator=(const ClusterMember&) = delete;

  // Recovers the WAL and the store. Corrupt data is repaired first, which waits for the peers.
  absl::Status Recover(const std::function<bool()>& give_up);
  // Refuses data that this member must not use, and otherwise makes all parts. The owner then
  // serves peers().methods() on the peer port.
  absl::Status CheckData();
  // Between CheckData and Join. The feature must live until Stop has returned.
  absl::Status Attach(Feature* feature);
  // Asks the others whether this member's data is the latest it had, and then runs Raft.
  absl::Status Join(const std::function<bool()>& give_up);
  // Returns when this member is known to a cluster with a leader, and its features are prepared.
  absl::Status AwaitReady(const std::function<bool()>& give_up);
  // Hands leadership over and makes everything durable. `close_client_ports` lets running calls
  // finish. REQUIRES: CheckData was successful, and this is the first call.
  void Stop(const std::function<void()>& close_client_ports,
            const std::function<void()>& close_other_ports);

  // For a removed member, after Stop or a failed start: whether the cluster has taken it back under
  // a new ID. The process must then start over. Blocks.
  bool Return(const std::function<bool()>& give_up);
  // The last words of a member that the cluster has removed.
  std::string RemovedMessage() const;

  const BootState& boot() const { return boot_; }
  // These need a successful CheckData.
  Threads& threads() { return threads_; }
  Leadership& leadership() const { return *leadership_; }
  ServiceMonitor& service() const { return *service_; }
  Maintenance& maintenance() const { return *maintenance_; }
  // Calls that hook of all attached features.
  template <class Hook, class... Arguments>
  void Tell(Hook hook, const Arguments&... arguments) const {
    for (Feature* const feature : features_) std::invoke(hook, feature, arguments...);
  }

  // Member
  const Common& common() const override { return *deps_.common; }
  Replica& replica() const override { return *replica_; }
  BlockingReplica blocking_replica() const override;
  TaskLoop& peer_loop() override { return threads_.peer_loop(); }
  Disk& disk() const override { return *deps_.disk; }
  MemberStorage& storage() override { return storage_; }
  DataOrigin origin() const override { return boot_.origin(); }
  Peers& peers() const override { return *peers_; }
  PeerNetwork& network() override { return network_; }
  const DataGuard& guard() const override { return guard_; }
  Lifecycle& lifecycle() const override { return lifecycle_; }
  SharedFacts& shared() override { return shared_; }
  void HandOver(TransferReason reason, const char* why, std::set<raft::NodeId> among) override {
    leadership_->HandOver(reason, why, std::move(among));
  }
  void SetSourceLost(bool is_lost) override { service_->SetSourceLost(is_lost); }

 private:
  absl::Status PrepareFeatures(const std::function<bool()>& give_up);
  MemberStorage::Outputs StorageOutputs();
  void MakeParts();
  Replica::Outputs ReplicaOutputs();
  void OnSettingsChanged();
  void AttachThreads();
  void EverySecond();
  void AdviseIfLeaderless();

  // A part uses those above it, and is destroyed before them.
  const Dependencies deps_;
  Lifecycle& lifecycle_;
  std::vector<Feature*> features_;
  SharedFacts shared_;
  PodNetwork network_;
  BootState boot_;
  const StartContext start_;
  std::function<bool()> give_up_;  // of Recover
  Bootstrapper bootstrapper_{&start_};
  std::unique_ptr<Repair> repair_;  // the store's threads report to it until the store is closed
  MemberStorage storage_;
  const DataGuard guard_{&start_, &storage_};
  Threads threads_;
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<Peers> peers_;
  std::unique_ptr<ConflictWatch> conflicts_;
  std::unique_ptr<Leadership> leadership_;
  std::unique_ptr<ServiceMonitor> service_;
  std::unique_ptr<Maintenance> maintenance_;
  std::unique_ptr<ClusterJoin> join_;
  int leaderless_seconds_ = 0;  // peer loop
};

}  // namespace stele::server
