// Collects the signs for DecideService, and carries its decision out. It runs on the peer loop,
// which waits for no disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>

#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/server/api/leader_bound_streams.h"
#include "src/server/member/common.h"
#include "src/server/member/replica.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/rpc/service_state.h"
#include "src/server/runtime/task_loop.h"

namespace stele::server {

class ServiceMonitor {
 public:
  // All outlive this object.
  ServiceMonitor(const Common* common, TaskLoop* peer_loop, Replica* replica,
                 PeerTransport* transport);

  // Any thread. Start is for a member that has just caught up.
  void Start();
  void OnLeaderChanged();
  void OnProbed(std::uint64_t id, raft::Index commit);
  void SetSourceLost(bool is_lost);
  LeaderBoundStreams* leader_bound_streams() { return &leader_bound_streams_; }

  // On the peer loop.
  void EverySecond();
  void SetApplyBlocked(absl::Duration time);
  bool ReachesLeader() const;

 private:
  struct Response {
    absl::Duration asked_at;
    raft::Index commit;
  };

  void Probe();
  void Decide();
  ServiceSigns ReadSigns();
  void CarryOut(const ServiceState& before, const ServiceState& state);

  const Host& host_;
  const absl::Duration election_timeout_;
  TaskLoop& peer_loop_;
  Replica& replica_;
  PeerTransport& transport_;
  LeaderBoundStreams leader_bound_streams_;
  std::atomic<bool> is_source_lost_ = false;

  bool has_started_ = false;
  bool has_timer_ = false;
  absl::Duration decided_at_;
  absl::Duration running_since_;  // the end of the last pause of this process
  // Infinite while the sign is absent.
  absl::Duration no_leader_since_ = absl::InfiniteDuration();
  absl::Duration no_source_since_ = absl::InfiniteDuration();
  absl::Duration no_commit_since_ = absl::InfiniteDuration();
  absl::Duration another_is_current_since_ = absl::InfiniteDuration();
  std::uint64_t commit_index_ = 0;  // at the last decision
  std::deque<Response> responses_;  // that the store has not reached yet
  // When the newest probe began that got a response, and that the log and the store have reached.
  absl::Duration confirmed_at_;
  absl::Duration log_current_at_;
  absl::Duration store_current_at_;

  // The log and the store are current only as of a probe that got a response, and the responses
  // that wait are bounded.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
