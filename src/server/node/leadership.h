// Ends the streams that require a leader when there is none, and gives leadership away.
#pragma once

#include <cstdint>
#include <mutex>

#include "absl/time/time.h"
#include "src/server/api/leader_bound_streams.h"
#include "src/server/node/common.h"
#include "src/server/node/replica.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/runtime/task_loop.h"

namespace stele::server {

class Leadership {
 public:
  // All outlive this object.
  Leadership(const Common* common, TaskLoop* peer_loop, Replica* replica, PeerTransport* transport);

  // On the raft thread.
  void OnLeaderKnown(bool known);
  // These two on the peer loop: the first when Raft begins to run, the second once a second.
  void Start() { reached_leader_at_ = host_.Now(); }
  void LookForWayToLeader();
  bool reaches_leader() const { return replica_.has_leader() && !cut_off_; }  // on the peer loop

  // Any thread.
  void CampaignSoon(int times);
  void LetAnotherLead(const char* why);
  // Waits, for an election timeout at most.
  void TransferLeadership();

  LeaderBoundStreams* leader_bound_streams() { return &leader_bound_streams_; }

 private:
  void TryTransfer(const char* why, raft::Term term, int attempts);

  const Options& options_;
  Host& host_;
  TaskLoop& peer_loop_;
  Replica& replica_;
  PeerTransport& transport_;
  LeaderBoundStreams leader_bound_streams_;
  absl::Duration reached_leader_at_;  // by a link to it, or there was none; peer loop
  bool cut_off_ = false;              // peer loop
  std::mutex leader_changes_mutex_;   // also while the watches are told
  std::uint64_t leader_changes_ = 0;
};

}  // namespace stele::server
