// The member among the others: its links, what it answers them, snapshots in both directions, and
// changes of the members.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "src/server/api/method_rows.h"
#include "src/server/maintenance/state_watch.h"
#include "src/server/member/common.h"
#include "src/server/member/link_monitor.h"
#include "src/server/member/replica.h"
#include "src/server/member/threads.h"
#include "src/server/membership/membership.h"
#include "src/server/peer/admission_desk.h"
#include "src/server/peer/history_guard.h"
#include "src/server/peer/peer_gate.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/peer/snapshot_receiver.h"
#include "src/server/peer/snapshot_sender.h"
#include "src/server/recovery/boot_state.h"
#include "src/server/recovery/lifecycle.h"
#include "src/server/recovery/member_storage.h"

namespace stele::server {

class Peers {
 public:
  // All outlive this object.
  struct Dependencies {
    const Common* common;
    PeerNetwork* network;
    Lifecycle* lifecycle;
    BootState* boot;
    MemberStorage* storage;
    Threads* threads;
    Replica* replica;
    // A received snapshot is of another history. Must not return.
    std::function<void()> foreign_snapshot;
  };

  // Before the replica is connected, which needs transport().
  explicit Peers(Dependencies deps);
  // These two after that.
  void MakeMembership();
  void MakeMethods(StateWatch* state_watch);
  // After all threads have stopped.
  void Close();

  // The apply thread, or before it runs.
  void OnMembersChanged();
  void FollowFinalization();
  // It is what a founder that begins alone is: whoever has been with others knows of them.
  bool KnowsOnlyItself() const;

  LinkMonitor& link_monitor() const { return *link_monitor_; }
  PeerTransport& transport() const { return *transport_; }
  HistoryGuard& history_guard() const { return *history_guard_; }
  const SnapshotMeters& snapshot_meters() const { return snapshot_meters_; }
  Membership& membership() const { return *membership_; }
  const MethodRows* methods() const { return &peer_methods_; }
  MethodRows* mutable_methods() { return &peer_methods_; }  // before the peer port is served

 private:
  void MakeTransport(PeerNetwork* network);
  void MakeSnapshotSender();
  void MakeSnapshotReceiver(std::function<void()> foreign_snapshot);
  void AnnounceOthers();
  absl::Status CheckCertificate(const PeerAddress& caller, const std::string& address) const;
  void OnRemoved();

  const Common& common_;
  const Options& options_;
  Lifecycle& lifecycle_;
  BootState& boot_;
  MemberStorage& storage_;
  Threads& threads_;
  Replica& replica_;
  const PeerIdentity identity_;
  SnapshotMeters snapshot_meters_;
  std::unique_ptr<HistoryGuard> history_guard_;
  std::unique_ptr<AdmissionDesk> admission_desk_;
  std::unique_ptr<PeerTransport> transport_;
  std::unique_ptr<LinkMonitor> link_monitor_;
  std::unique_ptr<SnapshotSender> snapshot_sender_;
  std::unique_ptr<SnapshotReceiver> snapshot_receiver_;
  PeerGate gate_;
  std::unique_ptr<Membership> membership_;
  MethodRows peer_methods_;
};

}  // namespace stele::server
