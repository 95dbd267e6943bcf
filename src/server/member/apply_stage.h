// The apply loop and everything that follows it: watches, leases, and the proposals and reads that
// wait for an entry. Replica and the simulator's full tier both use it, so the order in which these
// hear of an entry is the same in both. It starts no thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "src/server/lease/lease_keeper.h"
#include "src/server/replication/apply_loop.h"
#include "src/server/replication/proposals.h"
#include "src/server/replication/raft_loop.h"
#include "src/server/replication/reads.h"
#include "src/server/watch/watch_hub.h"
#include "src/storage/member/current_store.h"

namespace stele::server {

class ApplyStage {
 public:
  struct Options {
    ApplyLoop::Options apply;
    WatchOptions watch;  // its current revision is taken from the store
    LeaseKeeper::Options lease;
  };
  // All outlive this object.
  struct Dependencies {
    CurrentStore* store = nullptr;
    const Clock* clock = nullptr;
    Proposals* proposals = nullptr;
    Reads* reads = nullptr;
    LeaseForwarder* forwarder = nullptr;
    std::function<std::uint64_t()> raft_term;
    std::function<double()> random;  // from 0 to 1
  };
  // On the apply thread, except for wake_watch.
  struct Outputs {
    // To the Raft loop. Without `wake`, the input may wait for the loop's next pass.
    std::function<void(RaftInput, bool wake)> post;
    // These three are called before watches, leases and proposals hear of the same. `resolving`
    // may be empty.
    std::function<void(storage::ApplyOutput*)> applied;
    std::function<void(const std::vector<storage::CommandResult>&)> resolving;
    std::function<void()> store_replaced;
    std::function<void()> compacted = [] {};
    std::function<void(const absl::Status&)> store_failed;
    std::function<void()> wake_watch;
  };

  ApplyStage(Options options, Dependencies deps, Outputs outputs);
  ApplyStage(const ApplyStage&) = delete;
  ApplyStage& operator=(const ApplyStage&) = delete;

  ApplyLoop& apply_loop() const { return *apply_loop_; }
  WatchHub& watch_hub() const { return *watch_hub_; }
  LeaseKeeper& lease_keeper() const { return *lease_keeper_; }

 private:
  void MakeWatchHub(WatchOptions options);
  void MakeApplyLoop(const ApplyLoop::Options& options);
  void Publish(storage::ApplyOutput* output);
  void Resolve(std::vector<storage::CommandResult> results);

  const Dependencies deps_;
  const Outputs outputs_;
  std::unique_ptr<WatchHub> watch_hub_;
  std::unique_ptr<LeaseKeeper> lease_keeper_;
  std::unique_ptr<ApplyLoop> apply_loop_;
  std::int64_t published_compact_revision_ = -1;  // apply thread
};

}  // namespace stele::server
