// The member's way through damage (docs/repair.md): how it has itself replaced.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"
#include "src/server/recovery/boot_state.h"
#include "src/server/recovery/join_plan.h"
#include "src/server/recovery/lifecycle.h"
#include "src/server/recovery/member_storage.h"
#include "src/server/runtime/host.h"

namespace stele::server {

class Repair {
 public:
  // All outlive this object.
  struct Dependencies {
    const Options* options;
    Host* host;
    PeerNetwork* network;
    Lifecycle* lifecycle;
    BootState* boot;
    MemberStorage* storage;
    // Hands leadership over if this member has it. Called only while Raft runs.
    std::function<void()> step_down;
  };

  explicit Repair(Dependencies deps);

  // Recovers the log and the store. If they are damaged, it first has this member replaced, which
  // waits for the others. Of the thread that starts the node, as is ConcludeRepair.
  absl::Status RecoverOrHeal(bool forces, const std::function<bool()>& give_up);
  // This member has caught up and votes again.
  absl::Status ConcludeRepair();

  // These restart or end the process. Any thread.
  void EnterQuarantine(const absl::Status& damage);
  void OnStoreFailure(const absl::Status& status);

 private:
  bool MayBeIntact() const;
  bool IsReadableSoon(const absl::Status& damage);
  absl::Status NoteDamage(const absl::Status& damage);
  void GuessIdentity();
  absl::Status Heal(const absl::Status& damage, const std::function<bool()>& give_up);
  absl::Status BecomeSuccessor(const JoinPlan& plan);
  absl::Status CopyError() const;

  const Options& options_;
  Host& host_;
  PeerNetwork* const network_;
  Lifecycle& lifecycle_;
  BootState& boot_;
  MemberStorage& storage_;
  const std::function<void()> step_down_;
};

}  // namespace stele::server
