#include "src/server/member/replica.h"

#include <algorithm>
#include <random>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/flags/feature_gates.h"
#include "src/server/metrics/etcd_features.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/replication/entry_effects.h"
#include "src/server/runtime/awaited.h"

namespace stele::server {
namespace {

// Four ticks to a heartbeat: fine enough that randomised election timeouts spread.
constexpr int kTicksPerHeartbeat = 4;
// A follower with a slow disk stays current only if all appends of two syncs may be unacknowledged.
constexpr int kInflightAppendsMax = 16'384;

absl::Duration TickInterval(const Options& options) {
  return absl::Milliseconds(options.heartbeat_interval_ms) / kTicksPerHeartbeat;
}

void FitToMemory(const Common& common, std::uint64_t queues, std::uint64_t* bytes) {
  *bytes = std::min(*bytes, queues * common.memory_budget.queue_bytes);
}

}  // namespace

Replica::Replica(const Common* common, MemberStorage* storage)
    : common_(*common), options_(common->options), storage_(*storage) {
  proposals_ = std::make_unique<Proposals>(
      Proposals::Options{
          .request_timeout = RequestTimeout(options_),
          .command_bytes_max = options_.max_request_bytes,
          .waiting_max = common_.resource_limits.pending_writes,
          .waiting_bytes_max = common_.resource_limits.pending_write_bytes,
          .hits = common_.limit_hits,
          // This member stores what the others accept, so refusing its own clients would save
          // nothing.
          .space_is_short =
              [this] {
                return disk_level() != DiskSpace::Level::kEnough && !peer_fitness().AnyHasRoom();
              },
          .no_space_error = [this] { return storage_.disk_space()->Refusal(); },
          .slow_after = SlowAfter(options_),
          .wal_time = [this] { return raft_loop_->meters().wal_job.Latest(common_.clock.Now()); },
          .key_bytes_max =
              [this] {
                return common_.memory_budget.KeyBytesMax(storage_.store()->BoundaryKeyBytes());
              }},
      &common_.clock, common_.host.RandomBits());
  reads_ = std::make_unique<Reads>(Reads::Options{.request_timeout = RequestTimeout(options_),
                                                  .slow_after = SlowAfter(options_)},
                                   &common_.clock, [this] { return View(); });
  raft_ = MakeRawNode();
  const raft::Status status = raft_->GetStatus();
  at_start_ = {status.conf_state, raft_->conf_index(), storage_.log().first_index(),
               status.last_entry, raft_->term()};
}

void Replica::Connect(Transport* transport, LeaseForwarder* forwarder, Outputs outputs) {
  outputs_ = std::move(outputs);
  MakeStage(forwarder);
  MakeRaftLoop(transport);
  proposals_->set_submit([this](std::uint64_t request_id, raft::Payload data) {
    raft_loop_->Post(ProposalInput{request_id, std::move(data)});
  });
}

std::unique_ptr<raft::RawNode> Replica::MakeRawNode() const {
  raft::Config config;
  config.id = identity().self;
  config.heartbeat_interval_ticks = kTicksPerHeartbeat;
  config.election_timeout_ticks = static_cast<int>(
      options_.election_timeout_ms * kTicksPerHeartbeat / options_.heartbeat_interval_ms);
  config.inflight_appends_max = kInflightAppendsMax;
  config.inflight_bytes_max = RaftLoop::Options().unsynced_bytes_max / 2;
  FitToMemory(common_, 1, &config.inflight_bytes_max);
  config.applying_bytes_max =
      std::min(config.applying_bytes_max, common_.memory_budget.queue_bytes / 2);
  config.applies_unsynced = AppliesUnsynced;
  auto generator = std::make_shared<std::mt19937_64>(common_.host.RandomBits());
  return std::make_unique<raft::RawNode>(
      config, storage_.log(), storage_.log().hard_state(), storage_.log().base_conf_state(),
      storage_.store()->state_machine().applied_index(), [generator](std::uint64_t bound) {
        return std::uniform_int_distribution<std::uint64_t>(0, bound - 1)(*generator);
      });
}

void Replica::MakeRaftLoop(Transport* transport) {
  RaftLoop::Options options;
  options.tick_interval = TickInterval(options_);
  options.heartbeat_interval = absl::Milliseconds(options_.heartbeat_interval_ms);
  options.election_timeout = ElectionTimeout(options_);
  options.apply_is_blocked = [this] { return apply_blocked_seconds_ > 0; };
  options.retention.catch_up_entries = options_.snapshot_catchup_entries;
  FitToMemory(common_, 2, &options.retention.catch_up_bytes);
  FitToMemory(common_, 8, &options.retention.snapshot_hold_bytes);
  FitToMemory(common_, 8, &options.retention.snapshot_hold_bytes_last);
  FitToMemory(common_, 2, &options.unsynced_bytes_max);
  FitToMemory(common_, 3, &options.unapplied_bytes_max);
  // What may be under way when the next segment cannot be had: a pass of appends, and many votes.
  options.wal.room_min =
      std::min(std::uint64_t{16} << 20U, storage_.LogOptions().segment_bytes / 2);
  if (storage_.wal_location()->has_own_disk()) {
    options.wal.full_changed = [this](bool is_full) {
      storage_.disk_space()->set_wal_disk_is_full(is_full);
    };
  } else {
    options.wal.lacks_room = [this] { storage_.disk_space()->MakeRoom(); };
  }
  options.wal.wants_release = [this] { apply_loop().ReleaseLogSoon(); };
  options.disk_exhausted = [this] {
    return storage_.disk_space()->level() == DiskSpace::Level::kExhausted;
  };
  options.peer_fitness = [this] { return peer_fitness(); };
  options.no_space_error = [this] { return storage_.disk_space()->Refusal(); };
  RaftLoop::Outputs outputs;
  outputs.apply = [this](ApplyWork work, bool here) {
    if (!here || apply_loop().compacting()) return apply_loop().Post(std::move(work));
    apply_loop().PostWithoutWaking(std::move(work));
    outputs_.apply_here();
  };
  outputs.role_changed = [this, was_follower = false](const RaftLoop::RoleChange& change) mutable {
    // Renewals need no disk, so a follower whose disk hangs keeps passing them to its last leader.
    const bool has_leader = change.leader != raft::kNoNode;
    if (has_leader || !was_follower || !facts().ignores_peers) {
      lease_keeper().OnRoleChange(change);
      was_follower = has_leader && change.role == raft::Role::kFollower;
    }
    outputs_.leader_known(has_leader);
    spdlog::info("{} in term {}, leader {:x}", RoleName(change.role), change.term.value,
                 change.leader.value);
  };
  outputs.probed = outputs_.probed;
  outputs.superseded = outputs_.superseded;
  outputs.contradicted = outputs_.contradicted;
  outputs.fail_stop = outputs_.log_failed;
  raft_loop_ = std::make_unique<RaftLoop>(options, std::move(raft_), storage_.TakeLog(),
                                          storage_.flush_fence(), transport, proposals_.get(),
                                          reads_.get(), &common_.clock, std::move(outputs));
}

ApplyStage::Options Replica::StageOptions() const {
  ApplyStage::Options options;
  options.apply.snapshot_count = options_.snapshot_count;
  options.apply.unflushed_max = 5 * options_.snapshot_count;
  options.apply.slow_batch = options_.warning_apply_duration;
  options.apply.compaction_slowdown = [this] { return storage_.compaction_slowdown(); };
  FitToMemory(common_, 1, &options.apply.release_bytes);
  FitToMemory(common_, 2, &options.watch.inbox_bytes_max);
  options.watch.slows_writers = true;
  options.watch.fast_stream_bytes_max = common_.memory_budget.fast_stream_bytes;
  options.watch.ids = {identity().cluster_id, identity().self.value};
  options.watch.max_fragment_bytes = options_.max_request_bytes + (std::size_t{512} << 10U);
  options.watch.progress_interval = options_.watch_progress_interval;
  const ResourceLimits& limits = common_.resource_limits;
  if (options_.max_stream_watches != 0) {
    options.watch.stream_watches_max = options_.max_stream_watches;
  }
  options.watch.watcher_bytes_max = limits.watch_bytes;
  options.watch.scarce_watcher_bytes = limits.scarce_watch_bytes;
  options.watch.long_range_bytes_max = limits.long_watch_bytes;
  options.watch.control_bytes_max = limits.unread_watch_bytes;
  options.watch.large_response_bytes = common_.memory_budget.large_response_bytes;
  options.watch.memory = common_.answer_memory;
  options.watch.hits = common_.limit_hits;
  options.lease = {RequestTimeout(options_), ElectionTimeout(options_)};
  if (EnabledFeatureGates(options_).contains(kLeaseCheckpointGate)) {
    options.lease.checkpoint_interval = 30 * ElectionTimeout(options_);
  }
  options.lease.is_stalled = [this] { return facts().leader_is_stalled.load(); };
  return options;
}

void Replica::MakeStage(LeaseForwarder* forwarder) {
  ApplyStage::Dependencies deps;
  deps.store = storage_.store();
  deps.clock = &common_.clock;
  deps.proposals = proposals_.get();
  deps.reads = reads_.get();
  deps.forwarder = forwarder;
  deps.raft_term = [this] { return raft_term(); };
  deps.random = [generator = std::make_shared<std::mt19937_64>(common_.host.RandomBits())] {
    return std::uniform_real_distribution<double>(0, 1)(*generator);
  };
  ApplyStage::Outputs outputs;
  outputs.post = [this](RaftInput input, bool wake) {
    wake ? raft_loop_->Post(std::move(input)) : raft_loop_->PostForLater(std::move(input));
  };
  outputs.applied = outputs_.applied;
  outputs.store_replaced = [this] {
    spdlog::info("installed snapshot of the leader: the store was replaced");
    outputs_.store_replaced();
  };
  outputs.compacted = outputs_.compacted;
  outputs.store_failed = outputs_.store_failed;
  outputs.wake_watch = outputs_.wake_watch;
  stage_ = std::make_unique<ApplyStage>(StageOptions(), std::move(deps), std::move(outputs));
}

Fitness Replica::fitness() const {
  const ServiceState state = service();
  const bool has_space = disk_level() == DiskSpace::Level::kEnough;
  return {.counts = state.counts(),
          .is_behind = is_falling_behind_ || !serves_clients(),
          .has_room = !is_learner_ && has_space,
          .is_quick = state.is_ready() && has_space};
}

PeerFitness Replica::peer_fitness() const {
  const std::lock_guard lock(peers_mutex_);
  return peer_fitness_;
}

void Replica::set_peer_fitness(PeerFitness told) {
  const std::lock_guard lock(peers_mutex_);
  told.never_leading = std::move(peer_fitness_.never_leading);
  peer_fitness_ = std::move(told);
}

void Replica::set_never_leading(std::set<raft::NodeId> members) {
  const std::lock_guard lock(peers_mutex_);
  peer_fitness_.never_leading = std::move(members);
}

void Replica::AskRooms(std::function<void()> answered) const {
  raft_loop_->Post(NodeInput{[this, answered = std::move(answered)](const raft::RawNode&) {
    apply_loop().Ask(answered);
  }});
}

std::optional<raft::Status> Replica::AwaitRaftStatus(Host* host, absl::Duration timeout) const {
  const Awaited<raft::Status> answer(host);
  raft_loop_->Post(
      NodeInput{[answer](const raft::RawNode& raft) { answer.Set(raft.GetStatus()); }});
  return answer.WaitFor(timeout);
}

std::string Replica::StatusLine() const {
  const RaftFacts& facts = raft_loop_->facts();
  const std::uint64_t term = facts.term;
  const std::uint64_t leader = facts.leader;
  if (leader == 0) return fmt::format("no leader in term {}", term);
  if (leader == identity().self.value) return fmt::format("leader in term {}", term);
  return fmt::format("{} of {:x} in term {}", is_learner_ ? "learner" : "follower", leader, term);
}

NodeStatus Replica::Status() const {
  const RaftFacts& facts = raft_loop_->facts();
  const storage::EngineStats stats = apply_loop().engine_stats();
  apply_loop().RefreshStats();  // for who asks again
  NodeStatus status;
  status.cluster_id = identity().cluster_id;
  status.member_id = identity().self.value;
  status.is_learner = is_learner_;
  status.leader_id = facts.leader;
  status.raft_term = facts.term;
  status.last_index = facts.last_index;
  status.applied_index = apply_loop().applied_index();
  const storage::SpaceUse space = apply_loop().space_use();
  status.bytes_on_disk = space.total;
  status.bytes_in_use = space.in_use;
  status.keys_estimate = stats.keys_estimate;
  return status;
}

}  // namespace stele::server
