// The replicated state machine of one member: proposals and reads, Raft, apply, watches and leases,
// connected to each other. It starts no thread; Threads runs its parts.
//
// NodeFacts and the accessors may be used by any thread after Connect.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "src/server/lease/lease_keeper.h"
#include "src/server/member/apply_stage.h"
#include "src/server/member/common.h"
#include "src/server/recovery/member_storage.h"
#include "src/server/replication/apply_loop.h"
#include "src/server/replication/proposals.h"
#include "src/server/replication/raft_loop.h"
#include "src/server/replication/reads.h"
#include "src/server/replication/transport.h"
#include "src/server/rpc/fitness.h"
#include "src/server/rpc/ports.h"
#include "src/server/watch/watch_hub.h"

namespace stele::server {

class Replica final : public NodeFacts {
 public:
  struct Outputs {
    // On the apply thread, before the events of the same pass are published.
    std::function<void(storage::ApplyOutput*)> applied;
    std::function<void()> store_replaced;  // likewise before watches and leases hear of it
    std::function<void()> compacted;
    std::function<void(const absl::Status&)> store_failed;
    std::function<void(const absl::Status&)> log_failed;  // on the WAL's thread
    // In a pass of the Raft loop, which may run on an event loop's thread.
    std::function<void(bool known)> leader_known;
    std::function<void(std::uint64_t id, raft::Index commit)> probed;
    std::function<void()> superseded;
    std::function<void(raft::Index committed)> contradicted;
    // Runs the apply loop on the calling thread, if its own sleeps.
    std::function<void()> apply_here;
    std::function<void()> wake_watch;
  };
  struct AtStart {
    raft::ConfState conf;
    raft::Index conf_index;
    raft::Index first_index;  // of the log
    raft::EntryId last;
    raft::Term term;
  };

  // `storage` has recovered. Both outlive this object.
  Replica(const Common* common, MemberStorage* storage);
  // Makes the loops, which take the log from the storage. Until then, only proposals(), reads() and
  // at_start() are there.
  void Connect(Transport* transport, LeaseForwarder* forwarder, Outputs outputs);

  const AtStart& at_start() const { return at_start_; }
  Proposals& proposals() const { return *proposals_; }
  Reads& reads() const { return *reads_; }
  RaftLoop& raft_loop() const { return *raft_loop_; }
  ApplyLoop& apply_loop() const { return stage_->apply_loop(); }
  WatchHub& watch_hub() const { return stage_->watch_hub(); }
  LeaseKeeper& lease_keeper() const { return stage_->lease_keeper(); }
  const RaftFacts& facts() const { return raft_loop_->facts(); }
  const PeerIdentity& identity() const { return storage_.identity(); }
  std::shared_ptr<const storage::ReadView> View() const { return storage_.View(); }
  void set_is_learner(bool is_learner) { is_learner_ = is_learner; }
  void set_learners_are_spares(bool are_spares) { learners_are_spares_ = are_spares; }
  // For how long apply has stalled if Timings::apply_is_blocked, as of a second ago; otherwise
  // zero.
  absl::Duration apply_blocked() const { return absl::Seconds(apply_blocked_seconds_.load()); }
  void set_apply_blocked(absl::Duration time) {
    apply_blocked_seconds_ = absl::ToInt64Seconds(time);
  }
  void set_service(ServiceState state) { service_ = state; }
  void set_is_falling_behind(bool is_behind) { is_falling_behind_ = is_behind; }
  DiskSpace::Level disk_level() const { return storage_.disk_space()->level(); }
  Fitness fitness() const;
  PeerFitness peer_fitness() const;
  // Keeps what set_never_leading was given.
  void set_peer_fitness(PeerFitness told);
  void set_never_leading(std::set<raft::NodeId> members);

  // Calls `answered`, from another thread, when the raft loop and behind it the apply loop have
  // taken this question: proof that both go round.
  void AskRooms(std::function<void()> answered) const;
  // Blocks until the Raft loop has responded, or for `timeout`.
  std::optional<raft::Status> AwaitRaftStatus(Host* host, absl::Duration timeout) const;
  // What this member does, in a few words.
  std::string StatusLine() const;

  // NodeFacts
  std::uint64_t cluster_id() const override { return identity().cluster_id; }
  std::uint64_t member_id() const override { return identity().self.value; }
  std::uint64_t raft_term() const override { return facts().term; }
  bool has_leader() const override { return facts().leader != 0; }
  bool is_learner() const override { return is_learner_; }
  bool serves_clients() const override { return !is_learner_ || learners_are_spares_; }
  ServiceState service() const override { return service_; }
  NodeStatus Status() const override;
  std::uint64_t store_bytes() const override { return apply_loop().store_bytes(); }

 private:
  std::unique_ptr<raft::RawNode> MakeRawNode() const;
  void MakeRaftLoop(Transport* transport);
  ApplyStage::Options StageOptions() const;
  void MakeStage(LeaseForwarder* forwarder);

  const Common& common_;
  const Options& options_;
  MemberStorage& storage_;
  Outputs outputs_;
  AtStart at_start_;
  std::unique_ptr<raft::RawNode> raft_;  // until the raft loop owns it
  std::unique_ptr<Proposals> proposals_;
  std::unique_ptr<Reads> reads_;
  std::unique_ptr<ApplyStage> stage_;
  std::unique_ptr<RaftLoop> raft_loop_;
  std::atomic<bool> is_learner_ = false;
  std::atomic<bool> learners_are_spares_ = false;
  std::atomic<std::int64_t> apply_blocked_seconds_ = 0;
  // A member that starts counts once it has caught up and has its vote.
  std::atomic<ServiceState> service_ = ServiceState{.not_ready = Outage::kBehind};
  std::atomic<bool> is_falling_behind_ = true;
  mutable std::mutex peers_mutex_;
  PeerFitness peer_fitness_;  // guarded by peers_mutex_
};

}  // namespace stele::server
