// Acts when other members have another history than this one (docs/repair.md). The decision is in
// history_conflict.h.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "src/server/member/common.h"
#include "src/server/member/peers.h"
#include "src/server/member/replica.h"
#include "src/server/peer/history_conflict.h"
#include "src/server/recovery/repair.h"

namespace stele::server {

class ConflictWatch {
 public:
  // All outlive this object.
  struct Dependencies {
    const Common* common;
    const DataDir* data_dir;
    Lifecycle* lifecycle;
    BootState* boot;
    Repair* repair;
    Replica* replica;
    Peers* peers;
  };

  explicit ConflictWatch(const Dependencies& deps);

  // Any thread.
  ConflictAction JudgeConflicts() const;
  // Names the known conflicts and the commands that resolve them.
  absl::Status ConflictError() const;
  [[noreturn]] void StopContradicted(raft::Index committed) const;

  // These two on the peer loop, for a member that runs.
  void WatchConflicts();
  void OnSuperseded();

 private:
  absl::Status ErrorOf(const std::string& conflict) const;

  const Common& common_;
  const Options& options_;
  const DataDir& data_dir_;
  Lifecycle& lifecycle_;
  BootState& boot_;
  Repair& repair_;
  Replica& replica_;
  Peers& peers_;
};

}  // namespace stele::server
