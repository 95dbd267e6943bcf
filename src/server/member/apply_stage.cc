#include "src/server/member/apply_stage.h"

#include <utility>

namespace stele::server {

ApplyStage::ApplyStage(Options options, Dependencies deps, Outputs outputs)
    : deps_(std::move(deps)), outputs_(std::move(outputs)) {
  MakeWatchHub(std::move(options.watch));
  options.lease.confirm_renewal = [this](std::int64_t lease_id, Reader::Done done,
                                         Reads::OnHeld on_held, Reads::Witness witness) {
    deps_.reads->ConfirmRenewal(lease_id, std::move(done), std::move(on_held), witness);
  };
  options.lease.ask_raft = [this](NodeInput input) {
    outputs_.post(std::move(input), /*wake=*/true);
  };
  lease_keeper_ = std::make_unique<LeaseKeeper>(options.lease, deps_.clock, deps_.proposals,
                                                deps_.reads, deps_.forwarder);
  MakeApplyLoop(options.apply);
  deps_.reads->OnApplied(deps_.store->state_machine().applied_index());
}

void ApplyStage::MakeWatchHub(WatchOptions options) {
  options.current_revision = deps_.store->View()->current_revision();
  WatchSurroundings surroundings;
  surroundings.view = [this] { return deps_.store->View(); };
  surroundings.raft_term = deps_.raft_term;
  surroundings.now = [this] { return absl::UnixEpoch() + deps_.clock->Now(); };
  surroundings.random = deps_.random;
  surroundings.wake = outputs_.wake_watch;
  watch_hub_ = std::make_unique<WatchHub>(options, std::move(surroundings));
}

void ApplyStage::MakeApplyLoop(const ApplyLoop::Options& options) {
  ApplyLoop::Outputs outputs;
  outputs.publish = [this](storage::ApplyOutput* output) { Publish(output); };
  outputs.resolve = [this](std::vector<storage::CommandResult> results) {
    Resolve(std::move(results));
  };
  outputs.applied = [this](raft::Index index, bool soon) {
    lease_keeper_->OnApplied(index);
    deps_.reads->OnApplied(index);
    outputs_.post(AppliedInput{index}, soon);
  };
  outputs.release_log = [this](ReleaseInput input) { outputs_.post(input, /*wake=*/true); };
  outputs.store_replaced = [this] {
    outputs_.store_replaced();
    watch_hub_->Reset(deps_.store->View()->current_revision());
    lease_keeper_->OnStoreReplaced();
  };
  outputs.compacted = outputs_.compacted;
  outputs.fail_stop = outputs_.store_failed;
  apply_loop_ = std::make_unique<ApplyLoop>(options, deps_.store, deps_.clock, std::move(outputs));
}

void ApplyStage::Publish(storage::ApplyOutput* output) {
  outputs_.applied(output);
  const bool compacted = output->compact_revision != published_compact_revision_;
  // Watchers then read from the store what there is before and after the gap.
  if (output->revisions_skipped) output->events.clear();
  if (!output->events.empty() || compacted || output->revisions_skipped) {
    published_compact_revision_ = output->compact_revision;
    watch_hub_->Publish(std::move(output->events), deps_.store->View());
  }
  if (!output->lease_changes.empty()) {
    lease_keeper_->OnLeaseChanges(std::move(output->lease_changes));
  }
  if (output->serving_changed) lease_keeper_->OnStoreReplaced();
}

void ApplyStage::Resolve(std::vector<storage::CommandResult> results) {
  if (outputs_.resolving) outputs_.resolving(results);
  deps_.proposals->Resolve(std::move(results), apply_loop_->batch_times());
}

}  // namespace stele::server
