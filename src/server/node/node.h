// The daemon: a ClusterMember on this machine, with its ports, its TLS and what clients can call.
//
// StartMember (start_phases.h) calls MakeMember, ServePeers and ServeClients on the owner's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "src/server/enrolment/protection.h"
#include "src/server/node/client_services.h"
#include "src/server/node/cluster_member.h"
#include "src/server/node/common.h"
#include "src/server/node/join_port.h"
#include "src/server/node/listeners.h"
#include "src/server/node/security.h"
#include "src/server/peer/grpc_peer_network.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {

class Backup;
class DeclaredState;
class Follower;
class LatencyMonitor;
class Source;

class Node {
 public:
  // All outlive the node. `pki` is null unless the member manages its certificates.
  Node(const Options* options, Host* host, MemberPki* pki);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // These are the steps of a StartingProcess.
  absl::StatusOr<ClusterMember*> MakeMember(const std::function<bool()>& give_up);
  absl::Status ServePeers();
  absl::Status ServeClients();

  // Before Stop; see scale_down.h. REQUIRES: lifecycle().raft_runs().
  void LeaveIfScaledDown();

  // Hands leadership over, lets running calls finish, and makes everything durable. Idempotent.
  void Stop();

  Lifecycle& lifecycle() { return lifecycle_; }
  // REQUIRES: lifecycle().raft_runs().
  const Replica& replica() const { return member_->replica(); }
  // REQUIRES: lifecycle().removed().
  std::string RemovedMessage() const { return member_->RemovedMessage(); }
  bool Return(const std::function<bool()>& give_up);
  // Erases the keys of a managed member that will not return. Returns the message to exit with.
  std::string EraseKeys();

 private:
  absl::Status Open();
  absl::Status MakeFollower();
  absl::Status PrepareCluster();
  MetricValues Metrics() const;
  absl::StatusOr<std::shared_ptr<void>> OpenEmptyPeerPort(const MethodRows* methods) const;
  void AttachProtection();
  void AttachQuotas();
  void AddClusterValues(const storage::ReadView& view, MetricValues* values) const;

  // A part uses those above it, and is destroyed before them.
  const Common common_;
  MemberPki* const pki_;
  std::string root_password_hash_;  // of --initial-root-password-file
  storage::PosixFileSystem file_system_;
  LocalDisk disk_{&file_system_};
  Lifecycle lifecycle_{&common_.host};
  std::unique_ptr<DataDir> data_dir_;
  Security security_;  // its audit log outlives every call
  std::unique_ptr<GrpcPeerNetwork> network_;
  std::unique_ptr<ClusterMember> member_;
  std::unique_ptr<LatencyMonitor> latency_;
  std::unique_ptr<Backup> backup_;
  std::unique_ptr<Source> source_;
  std::unique_ptr<Follower> follower_;
  std::unique_ptr<ClientServices> services_;
  std::unique_ptr<Listeners> listeners_;
  std::unique_ptr<JoinPort> join_port_;  // null without `pki_`
  std::unique_ptr<Protection> protection_;
  std::unique_ptr<DeclaredState> declared_;
  bool stopped_ = false;
};

}  // namespace stele::server
