// Starts the first campaign, and gives leadership away to the member that ChooseLeader names. It
// also publishes this member's --zone and --never-lead, from which the others choose.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <set>

#include "src/server/member/common.h"
#include "src/server/member/replica.h"
#include "src/server/replication/leader_choice.h"
#include "src/server/runtime/task_loop.h"

namespace stele::server {

class Leadership {
 public:
  // All outlive this object.
  Leadership(const Common* common, TaskLoop* peer_loop, Replica* replica);

  // On the apply thread, or before it runs.
  void OnSettingsChanged();
  // On the raft thread.
  void OnLeaderKnown();
  // On the peer loop.
  void EverySecond();

  // Any thread.
  void CampaignSoon(int times);
  // Makes one attempt. `why` is for the log, and must be a literal.
  void HandOver(TransferReason reason, const char* why,
                std::optional<std::set<raft::NodeId>> among = std::nullopt);
  // Makes several attempts, for a leader that cannot serve.
  void LetAnotherLead(const char* why);
  // Waits, for an election timeout at most.
  void TransferLeadership();

 private:
  // On the raft thread. Returns whether a transfer begins.
  bool Transfer(const raft::RawNode& raft, TransferReason reason, const char* why,
                const std::optional<std::set<raft::NodeId>>& among = std::nullopt);
  void TryTransfer(const char* why, raft::Term term, int attempts);
  void PublishPlacement();

  const Options& options_;
  Host& host_;
  TaskLoop& peer_loop_;
  Replica& replica_;
  std::atomic<bool> is_published_ = false;  // the store has this member's placement
  std::atomic<bool> is_publishing_ = false;
};

}  // namespace stele::server
