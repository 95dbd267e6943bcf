// The daemon: a ClusterMember on this machine, with its ports, its TLS and what clients can call.
//
// StartMember (start_phases.h) calls MakeMember, ServePeers and ServeClients on the owner's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "src/server/member/cluster_member.h"
#include "src/server/member/common.h"
#include "src/server/member/latency_monitor.h"
#include "src/server/node/client_services.h"
#include "src/server/node/listeners.h"
#include "src/server/node/security.h"
#include "src/server/peer/grpc_peer_network.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {

class Node {
 public:
  // The pointers outlive the node. The features are configured.
  Node(const Options* options, Host* host, Features features);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // These are the steps of a StartingProcess.
  absl::StatusOr<ClusterMember*> MakeMember(const std::function<bool()>& give_up);
  absl::Status ServePeers();
  absl::Status ServeClients();

  // Before Stop, if a signal has asked for it. REQUIRES: lifecycle().raft_runs().
  void OnStopAsked() { member_->Tell(&Feature::OnStopAsked); }

  // Hands leadership over, lets running calls finish, and makes everything durable. Idempotent.
  void Stop();

  Lifecycle& lifecycle() { return lifecycle_; }
  // REQUIRES: lifecycle().raft_runs().
  const Replica& replica() const { return member_->replica(); }
  // REQUIRES: lifecycle().removed().
  std::string RemovedMessage() const { return member_->RemovedMessage(); }
  bool Return(const std::function<bool()>& give_up);
  // For a member that will not return. Returns the message to exit with.
  std::string LeaveForGood();

 private:
  absl::Status Open();
  MetricValues Metrics() const;
  absl::StatusOr<std::shared_ptr<void>> OpenEmptyPeerPort(const MethodRows* methods) const;

  // A part uses those above it, and is destroyed before them.
  const Common common_;
  storage::PosixFileSystem file_system_;
  LocalDisk disk_{&file_system_};
  Lifecycle lifecycle_{&common_.host};
  std::unique_ptr<DataDir> data_dir_;
  Security security_;  // its audit log outlives every call
  std::unique_ptr<GrpcPeerNetwork> network_;
  std::unique_ptr<ClusterMember> member_;
  std::unique_ptr<LatencyMonitor> latency_;
  Features features_;
  std::unique_ptr<ClientServices> services_;
  std::unique_ptr<Listeners> listeners_;
  bool stopped_ = false;
};

}  // namespace stele::server
