// Sends this member's link probes, and tells the Raft loop what all members have measured.
#pragma once

#include <cstdint>

#include "src/server/member/replica.h"
#include "src/server/peer/link_probes.h"
#include "src/server/peer/peer_transport.h"

namespace stele::server {

class LinkMonitor {
 public:
  // All outlive this object.
  LinkMonitor(const Common* common, TaskLoop* peer_loop, Replica* replica,
              PeerTransport* transport);

  // Once Raft runs. Any thread.
  void Start() {
    peer_loop_.Post([this] { Tick(); });
  }
  // Any thread.
  void OnProbe(raft::NodeId from, const stelepb::LinkProbe& probe) {
    probes_.OnProbe(from, probe, clock_.Now());
  }

 private:
  void Tick();

  const Clock& clock_;
  const absl::Duration election_timeout_;
  TaskLoop& peer_loop_;
  Replica& replica_;
  PeerTransport& transport_;
  LinkProbes probes_;
  std::uint64_t transfers_ = 0;
  absl::Duration resigned_until_ = -absl::InfiniteDuration();
  absl::Duration slow_until_ = -absl::InfiniteDuration();
};

}  // namespace stele::server
