// Starts the first campaign, and gives leadership away.
#pragma once

#include "src/server/node/common.h"
#include "src/server/node/replica.h"
#include "src/server/runtime/task_loop.h"

namespace stele::server {

class Leadership {
 public:
  // All outlive this object.
  Leadership(const Common* common, TaskLoop* peer_loop, Replica* replica);

  // Any thread.
  void CampaignSoon(int times);
  void LetAnotherLead(const char* why);
  // Waits, for an election timeout at most.
  void TransferLeadership();

 private:
  void TryTransfer(const char* why, raft::Term term, int attempts);

  const Options& options_;
  Host& host_;
  TaskLoop& peer_loop_;
  Replica& replica_;
};

}  // namespace stele::server
