#include "src/server/node.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <random>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/member/stored_history.h"
#include "src/raft/check.h"
#include "src/server/flags/tls_options.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/logging.h"
#include "src/server/runtime/open_files.h"
#include "src/storage/engine/rocks_engine.h"

namespace stele::server {
namespace {

constexpr absl::Duration kDrainPatience = absl::Seconds(5);
constexpr absl::Duration kRecountInterval = absl::Seconds(10);
constexpr int kRecoveriesMax = 10;  // of a disk that reads one moment and not the next

// Four ticks to a heartbeat: fine enough that randomised election timeouts spread.
constexpr int kTicksPerHeartbeat = 4;

absl::Duration TickInterval(const Options& options) {
  return absl::Milliseconds(options.heartbeat_interval_ms) / kTicksPerHeartbeat;
}

// Answers that the applying thread sends itself, if the loops of their connections sleep.
constexpr std::size_t kAnsweredHereMax = 8;

}  // namespace

// The threads of the rooms, in the order in which they stop: inputs first.
struct Node::Pumps {
  explicit Pumps(Node* node)
      : raft(node->raft_loop_.get(), "raft"),
        apply(node->apply_loop_.get(), "apply"),
        reads(node->reads_.get(), "reads"),
        watch(node->watch_hub_.get(), "watch"),
        lease(node->lease_keeper_.get(), "lease"),
        disk(node->disk_space_.get(), "disk"),
        files(&node->files_, "files"),
        scans(&node->scans_, "scans"),
        pages(&node->pages_, "pages"),
        json(&node->json_, "json"),
        hash_one(node->hashes_.pumps().data(), "hash-1"),
        hash_two(&node->hashes_.pumps()[1], "hash-2"),
        scrub(node->scrub_.get(), "scrub") {}

  void Start() {
    for (ThreadRunner* runner : {&raft, &apply, &reads, &watch, &lease, &disk, &files, &scans,
                                 &pages, &json, &hash_one, &hash_two, &scrub}) {
      runner->Start();
    }
  }
  void Stop() {
    for (ThreadRunner* runner : {&scrub, &hash_two, &hash_one, &json, &pages, &scans, &files,
                                 &lease, &disk, &raft, &apply, &reads, &watch}) {
      runner->Stop();
    }
  }

  ThreadRunner raft;
  ThreadRunner apply;
  ThreadRunner reads;
  ThreadRunner watch;
  ThreadRunner lease;
  ThreadRunner disk;
  ThreadRunner files;
  ThreadRunner scans;
  ThreadRunner pages;
  ThreadRunner json;
  ThreadRunner hash_one;
  ThreadRunner hash_two;
  ThreadRunner scrub;
};

Node::Node(const Options* options) : options_(*options) {}

Node::~Node() { Stop(); }

absl::Status Node::Start(const std::function<bool()>& give_up) {
  // What is made is kept in the data directory, what is given is judged before that is touched.
  const bool makes_certificates = SignsForClients(options_) || SignsForPeers(options_);
  absl::Status status = makes_certificates ? absl::OkStatus() : OpenTls();
  if (!status.ok()) return status;
  if (absl::Status unusable = LoadTokenSigner(); !unusable.ok()) return unusable;
  if (absl::Status unusable = OpenAudit(); !unusable.ok()) return unusable;
  if (!file_system_.Exists(options_.data_dir + "/member")) {
    if (absl::Status unnamed = CheckIsNamed(); !unnamed.ok()) return unnamed;
    if (absl::Status unfit = DataDir::CheckPath(options_.data_dir); !unfit.ok()) return unfit;
    if (absl::Status taken = CheckAddresses(); !taken.ok()) return taken;
  }
  absl::StatusOr<std::unique_ptr<DataDir>> data_dir =
      DataDir::Open(&file_system_, options_.data_dir);
  if (!data_dir.ok()) return data_dir.status();
  data_dir_ = *std::move(data_dir);
  kept_data_ = std::make_unique<KeptData>(&file_system_, data_dir_.get());
  if (makes_certificates) status = OpenTls();
  if (status.ok()) status = WatchDisk(give_up);
  if (status.ok()) status = Recover();
  for (int again = 0; again < kRecoveriesMax && IsReadableSoon(status); ++again) status = Recover();
  // Who forces a new cluster has given the others up, and damaged data makes no new beginning.
  if (absl::IsDataLoss(status) && !options_.force_new_cluster) {
    status = Heal(status, give_up);
    if (status.ok()) status = Recover();
  }
  if (status.ok() && options_.force_new_cluster) status = ForceNewCluster(give_up);
  if (!status.ok()) return status;
  MakeRooms();
  status = BindFronts();
  if (status.ok()) status = ServePeers();
  if (!status.ok()) return status;
  spdlog::info("member {:x} '{}' of cluster {:x} starts: term {}, log {} to {}, applied {}",
               identity_.self.value, options_.name, identity_.cluster_id, raft_term(),
               log_first_index_, raft_loop_->facts().last_index.load(),
               apply_loop_->applied_index());
  peer_loop_->Start();
  status = SeekAdmissionOfOthers(give_up);
  if (absl::IsDataLoss(status)) EnterQuarantine(status);
  if (!status.ok()) return status;
  TellAlarms();
  raft_runs_ = true;
  if (removed_ && on_removed_) on_removed_();  // said so at the last moment
  pumps_->Start();
  peer_loop_->Post([this] {
    state_watch_->Start();
    reached_leader_at_ = clock_.Now();
    EverySecond();
    RecountKeptData();
  });
  StartAutoCompaction();
  return absl::OkStatus();
}

// On the peer loop, which no disk keeps waiting.
void Node::EverySecond() {
  // The raft thread does so, too, and sooner, but not while a disk hangs: clients shall hear of it
  // and go elsewhere.
  proposals_->ExpireOverdue();
  reads_->OnTick();
  LookForWayToLeader();
  WatchConflicts();
  peer_loop_->RunAfter(absl::Seconds(1), [this] { EverySecond(); });
}

// The operator may remove a directory at any time.
void Node::RecountKeptData() {
  files_.Post([this] { kept_data_->Recount(); });
  peer_loop_->RunAfter(kRecountInterval, [this] { RecountKeptData(); });
}

// Who hears its leader, but cannot reach it, gets no more entries after a while: its watches would
// stay open and silent.
void Node::LookForWayToLeader() {
  const raft::NodeId leader{raft_loop_->facts().leader};
  const PeerLink* link = transport_->Link(leader);
  const bool is_cut_off = leader != raft::kNoNode && leader != identity_.self &&
                          (link == nullptr || !link->connected());
  if (!is_cut_off) {
    reached_leader_at_ = clock_.Now();
    if (std::exchange(cut_off_, false)) watch_hub_->SetLeaderKnown(leader != raft::kNoNode);
  } else if (clock_.Now() - reached_leader_at_ >= 3 * ElectionTimeout(options_)) {
    cut_off_ = true;
    watch_hub_->SetLeaderKnown(false);
    leader_bound_streams_.End();
  }
}

// A disk that failed once cannot be trusted with the next write: whatever is not yet acknowledged
// must not be, so the process ends at once.
void Node::FailStop(const absl::Status& status) { StopWith(Prefix("the disk failed: ", status)); }

void Node::StopWith(const absl::Status& status) {
  spdlog::critical("stopping: {}", std::string(status.message()));
  StopLogging();
  std::_Exit(1);
}

// Its answers would be another truth than those of the others. Which one is wanted is not for this
// member to say.
void Node::StopContradicted(raft::Index committed) const {
  if (history_guard_->conflict_count() > 0) StopWith(ConflictError(history_guard_->Describe()));
  StopWith(ConflictError(fmt::format(
      "history conflict: the leader's log contradicts what is committed here, up to entry {} and "
      "revision {}; `stele endpoint status` shows the revision of the other members. They lost "
      "their data, or were put back to older copies",
      committed.value, store_->View()->current_revision())));
}

// Two failures are no reason to stay down. What the store holds is not what was written: others
// have it. A flush found the disk full: the log has all of it, and the next start waits for space.
void Node::OnStoreFailure(const absl::Status& status) {
  if (absl::IsDataLoss(status)) EnterQuarantine(status);
  if (absl::IsResourceExhausted(status)) {
    StartOver(fmt::format("the disk is full, starting over: {}", std::string(status.message())));
  }
  FailStop(status);
}

absl::Status Node::OpenLog() {
  auto log = storage::LogStore::Open(&file_system_, data_dir_->wal(), LogOptions());
  if (!log.ok()) return log.status();
  log_ = *std::move(log);
  identity_ = {log_->identity().cluster_id, raft::NodeId{log_->identity().member_id}};
  return absl::OkStatus();
}

absl::Status Node::Bootstrap() {
  absl::StatusOr<BootstrapPlan> plan = PlanBeginning();
  if (!plan.ok()) return plan.status();
  if (options_.initial_cluster_state != "existing") {
    if (absl::Status lost = CheckIsFirstStart(*plan); !lost.ok()) return lost;
  }
  identity_ = plan->identity;
  bootstrap_members_ = std::move(plan->members);
  if (absl::Status noted = FoundBoot(); !noted.ok()) return noted;
  auto log = storage::LogStore::Create(&file_system_, data_dir_->wal(),
                                       {identity_.cluster_id, identity_.self.value},
                                       {raft::EntryId{}, plan->conf_state}, LogOptions());
  if (!log.ok()) return log.status();
  log_ = *std::move(log);
  return absl::OkStatus();
}

absl::Status Node::OpenStore() {
  absl::Status fit = CheckStoreCanBeOpened(&file_system_, data_dir_->store(), *log_);
  if (!fit.ok()) return fit;
  const raft::Index base = log_->LatestSnapshot().last.index;
  storage::RocksEngineOptions engine;
  engine.background_failed = [this](const absl::Status& status) { OnStoreFailure(status); };
  engine.damaged = [this](const absl::Status& status) { EnterQuarantine(status); };
  engine.room_for_others = [this] { return disk_space_->RoomBesideCompactions(); };
  engine.compaction_lacks_room = [this] { disk_space_->CompactionLacksRoom(); };
  engine.flush_lacks_room = [this] { disk_space_->MakeRoom(); };
  engine.open_files_max = StoreFiles(OpenFileLimit());
  engine.table_file_bytes = LogOptions().segment_bytes / 2;
  engine.block_cache_bytes = memory_budget_.block_cache_bytes;
  engine.memtable_bytes = memory_budget_.memtable_bytes;
  spdlog::info("caches and memtables use up to {} MiB", memory_budget_.cache_bytes() >> 20U);
  auto store = CurrentStore::Open(
      &file_system_, data_dir_->store(), SnapshotStoreName(base),
      [engine](const std::string& dir) { return storage::OpenRocksEngine(dir, engine); },
      memory_budget_.state_machine);
  if (!store.ok()) return store.status();
  store_ = *std::move(store);
  store_->set_before_switch([this](storage::Engine* former, storage::Engine* next) {
    return kept_data_->BeforeSnapshot(former, next);
  });
  absl::Status finished = FinishInstall(*log_, store_.get());
  if (!finished.ok()) return Prefix(data_dir_->store() + ": ", finished);
  const raft::Index applied = store_->state_machine().applied_index();
  if (applied > log_->last_index()) {
    return absl::DataLossError(
        fmt::format("{}: ends at entry {}, but the store in {} has applied up to {}",
                    data_dir_->wal(), log_->last_index().value, data_dir_->store(), applied.value));
  }
  return applied.value == 0 ? FoundStore() : absl::OkStatus();
}

void Node::MakeRooms() {
  log_first_index_ = log_->first_index().value;
  peer_loop_ = std::make_unique<EventLoop>("peers");
  proposals_ = std::make_unique<Proposals>(
      Proposals::Options{
          .request_timeout = RequestTimeout(options_),
          .command_bytes_max = options_.max_request_bytes,
          .waiting_max = options_.max_pending_writes,
          .hits = limit_hits_,
          .space_is_short = [this] { return disk_space_->level() != DiskSpace::Level::kEnough; },
          .slow_after = SlowAfter(options_)},
      &clock_, RandomBits());
  reads_ = std::make_unique<Reads>(Reads::Options{.request_timeout = RequestTimeout(options_),
                                                  .slow_after = SlowAfter(options_)},
                                   &clock_, [this] { return store_->View(); });
  std::unique_ptr<raft::RawNode> raft = MakeRawNode();
  const raft::Status at_start = raft->GetStatus();
  conf_at_start_ = at_start.conf_state;
  conf_index_at_start_ = raft->conf_index();
  last_at_start_ = at_start.last_entry;
  MakePeers();
  MakeAuth();
  MakeWatchHub();
  lease_keeper_ = std::make_unique<LeaseKeeper>(
      LeaseKeeper::Options{RequestTimeout(options_), ElectionTimeout(options_)}, &clock_,
      proposals_.get(), reads_.get(), transport_.get());
  MakeApplyLoop();
  MakeRaftLoop(std::move(raft));
  MakeMembership();
  MakeStateWatch();
  MakeScrub();
  MakeMethods();
  pumps_ = std::make_unique<Pumps>(this);
  files_.set_wake([this] { pumps_->files.Wake(); });
  store_->set_background([this](auto task) { files_.Post(std::move(task)); });
  scans_.set_wake([this] { pumps_->scans.Wake(); });
  pages_.set_wake([this] { pumps_->pages.Wake(); });
  json_.set_wake([this] { pumps_->json.Wake(); });
  hashes_.pumps()[0].set_wake([this] { pumps_->hash_one.Wake(); });
  hashes_.pumps()[1].set_wake([this] { pumps_->hash_two.Wake(); });
  raft_loop_->set_wake([this] { pumps_->raft.Wake(); });
  apply_loop_->set_wake([this] { pumps_->apply.Wake(); });
  lease_keeper_->set_wake([this] { pumps_->lease.Wake(); });
  reads_->set_wakes([this] { pumps_->raft.Wake(); }, [this] { pumps_->reads.Wake(); });
  proposals_->set_submit([this](std::uint64_t request_id, raft::Payload data) {
    raft_loop_->Post(ProposalInput{request_id, std::move(data)});
  });
}

std::unique_ptr<raft::RawNode> Node::MakeRawNode() {
  raft::Config config;
  config.id = identity_.self;
  config.heartbeat_interval_ticks = kTicksPerHeartbeat;
  config.election_timeout_ticks = static_cast<int>(
      options_.election_timeout_ms * kTicksPerHeartbeat / options_.heartbeat_interval_ms);
  auto generator = std::make_shared<std::mt19937_64>(RandomBits());
  return std::make_unique<raft::RawNode>(
      config, *log_, log_->hard_state(), log_->base_conf_state(),
      store_->state_machine().applied_index(), [generator](std::uint64_t bound) {
        return std::uniform_int_distribution<std::uint64_t>(0, bound - 1)(*generator);
      });
}

void Node::MakeRaftLoop(std::unique_ptr<raft::RawNode> raft) {
  RaftLoop::Options options;
  options.tick_interval = TickInterval(options_);
  options.heartbeat_interval = absl::Milliseconds(options_.heartbeat_interval_ms);
  options.catch_up_entries = options_.snapshot_catchup_entries;
  // What may be under way when the next segment cannot be had: a pass of appends, and many votes.
  options.log_room_min = std::min(std::uint64_t{16} << 20U, LogOptions().segment_bytes / 2);
  options.log_lacks_room = [this] { disk_space_->MakeRoom(); };
  options.log_wants_release = [this] { apply_loop_->ReleaseLogSoon(); };
  options.disk_exhausted = [this] { return disk_space_->level() == DiskSpace::Level::kExhausted; };
  RaftLoop::Outputs outputs;
  outputs.apply = [this](ApplyWork work, bool here) {
    if (!here || apply_loop_->compacting()) return apply_loop_->Post(std::move(work));
    apply_loop_->PostWithoutWaking(std::move(work));
    pumps_->apply.RunHere();
  };
  outputs.role_changed = [this](const RaftLoop::RoleChange& change) {
    lease_keeper_->OnRoleChange(change);
    OnLeaderKnown(change.leader != raft::kNoNode);
    OnDiskLevel(disk_space_->level());
    spdlog::info("{} in term {}, leader {:x}", RoleName(change.role), change.term.value,
                 change.leader.value);
  };
  outputs.superseded = [this] { peer_loop_->Post([this] { OnSuperseded(); }); };
  outputs.contradicted = [this](raft::Index committed) { StopContradicted(committed); };
  outputs.fail_stop = FailStop;
  raft_loop_ =
      std::make_unique<RaftLoop>(options, std::move(raft), std::move(log_), transport_.get(),
                                 proposals_.get(), reads_.get(), &clock_, std::move(outputs));
}

// Streams that require a leader outlive an election: they end only when none was found for three
// election timeouts.
void Node::OnLeaderKnown(bool known) {
  const std::lock_guard lock(leader_changes_mutex_);
  const std::uint64_t change = ++leader_changes_;
  if (known) return watch_hub_->SetLeaderKnown(true);
  peer_loop_->RunAfter(3 * ElectionTimeout(options_), [this, change] {
    const std::lock_guard still(leader_changes_mutex_);
    if (leader_changes_ != change) return;
    watch_hub_->SetLeaderKnown(false);
    leader_bound_streams_.End();
  });
}

void Node::MakeApplyLoop() {
  ApplyLoop::Options options;
  options.snapshot_count = options_.snapshot_count;
  options.unflushed_max = 5 * options_.snapshot_count;
  options.slow_batch = options_.warning_apply_duration;
  ApplyLoop::Outputs outputs;
  outputs.publish = [this](storage::ApplyOutput* output) {
    if (output->members_changed) OnMembersChanged();
    if (output->alarms_changed) TellAlarms();
    if (!output->state_checks.empty()) state_watch_->OnChecks(std::move(output->state_checks));
    OnAuthOutput(*output);
    const bool compacted = output->compact_revision != published_compact_revision_;
    if (!output->events.empty() || compacted) {
      published_compact_revision_ = output->compact_revision;
      watch_hub_->Publish(std::move(output->events), store_->View());
    }
    if (!output->lease_changes.empty()) {
      lease_keeper_->OnLeaseChanges(std::move(output->lease_changes));
    }
  };
  outputs.resolve = [this](std::vector<storage::CommandResult> results) {
    std::optional<RunSleepingLoops> answers_here;
    if (results.size() <= kAnsweredHereMax) answers_here.emplace();
    proposals_->Resolve(std::move(results), apply_loop_->batch_times());
  };
  outputs.applied = [this](raft::Index index, bool soon) {
    reads_->OnApplied(index);
    soon ? raft_loop_->Post(AppliedInput{index}) : raft_loop_->PostForLater(AppliedInput{index});
  };
  outputs.release_log = [this](ReleaseInput input) { raft_loop_->Post(input); };
  outputs.store_replaced = [this] {
    spdlog::info("installed snapshot of the leader: the store was replaced");
    OnMembersChanged();
    TellAlarms();
    tokens_->Clear();
    gate_keeper_->OnAuthState(store_->View()->auth());
    watch_hub_->OnAuthChanged();
    watch_hub_->Reset(store_->View()->current_revision());
    lease_keeper_->OnStoreReplaced();
  };
  outputs.compacted = [this] { MakeRoomIfShort(); };
  outputs.fail_stop = [this](const absl::Status& status) { OnStoreFailure(status); };
  apply_loop_ = std::make_unique<ApplyLoop>(options, store_.get(), &clock_, std::move(outputs));
  reads_->OnApplied(store_->state_machine().applied_index());
}

void Node::MakeWatchHub() {
  WatchOptions options;
  options.ids = {identity_.cluster_id, identity_.self.value};
  options.current_revision = store_->View()->current_revision();
  options.max_fragment_bytes = options_.max_request_bytes + (std::size_t{512} << 10U);
  options.progress_interval = options_.watch_progress_interval;
  options.stream_watches_max = options_.max_stream_watches;
  options.watcher_bytes_max = options_.watch_memory_bytes;
  options.large_response_bytes = memory_budget_.large_response_bytes;
  options.memory = answer_memory_;
  options.hits = limit_hits_;
  WatchSurroundings surroundings;
  surroundings.view = [this] { return store_->View(); };
  surroundings.raft_term = [this] { return raft_term(); };
  surroundings.now = [this] { return absl::UnixEpoch() + clock_.Now(); };
  surroundings.random = [generator = std::make_shared<std::mt19937_64>(RandomBits())] {
    return std::uniform_real_distribution<double>(0, 1)(*generator);
  };
  surroundings.wake = [this] { pumps_->watch.Wake(); };
  watch_hub_ = std::make_unique<WatchHub>(options, std::move(surroundings));
  WatchRequests::Note note;
  if (audit_log_ != nullptr) {
    note = [this](const Call& call, const etcdserverpb::WatchCreateRequest& request,
                  const absl::Status& outcome) {
      NoteRequest(call, "/etcdserverpb.Watch/Watch", request, outcome, request.start_revision(),
                  [this](std::string line) { audit_log_->Note(std::move(line)); });
    };
  }
  watch_service_ = std::make_unique<WatchService>(
      watch_hub_.get(),
      [this] { return is_learner() ? NotSupportedForLearnerError() : absl::OkStatus(); },
      gate_keeper_.get(), std::move(note));
}

void Node::MakePeers() {
  history_guard_ = std::make_unique<HistoryGuard>(HistoryGuard::Surroundings{
      .self = identity_.self,
      .restored = !boot_.id_salt().empty(),
      .clock = &clock_,
      .history = [this] { return store_->View()->history(); },
      .leader = [this] { return raft::NodeId{raft_loop_->facts().leader}; },
      .last_index = [this] { return raft::Index{raft_loop_->facts().last_index}; }});
  PeerTransport::Outputs outputs;
  outputs.introduction = [this] { return history_guard_->Introduction(); };
  outputs.unreachable = [this](raft::NodeId peer) { raft_loop_->Post(UnreachableInput{peer}); };
  outputs.returned = [this](std::vector<raft::Payload> proposals) {
    raft_loop_->Post(ReturnedInput{std::move(proposals)});
  };
  outputs.snapshot_wanted = [this](raft::NodeId peer) { snapshot_sender_->Send(peer); };
  outputs.removed = [this] { OnRemoved(); };
  transport_ = std::make_unique<PeerTransport>(peer_loop_.get(), identity_, dialer_.get(),
                                               std::move(outputs));
  AnnounceOthers();
  admission_desk_ = std::make_unique<AdmissionDesk>(
      AdmissionDesk::Surroundings{[this] { return store_->View(); },
                                  [this](std::function<void(const raft::RawNode&)> question) {
                                    if (!raft_runs_) return false;
                                    raft_loop_->Post(NodeInput{std::move(question)});
                                    return true;
                                  },
                                  last_at_start_});
  MakeSnapshotPeers();
}

void Node::Stop() {
  if (stopped_ || pumps_ == nullptr) return;
  stopped_ = true;
  stopping_ = true;
  TransferLeadership();
  if (removed_) {
    // Nobody tells this member any more what becomes of what it asked for.
    proposals_->Shutdown();
    reads_->Shutdown();
  }
  watch_hub_->EndAllStreams(StoppedError());
  CloseClientPorts(kDrainPatience);
  proposals_->Shutdown();
  reads_->Shutdown();
  if (metrics_front_ != nullptr) metrics_front_->Stop();
  peer_front_->Stop();
  peer_loop_->Stop();
  pumps_->Stop();
  files_.set_wake([] {});  // what is posted from here on is destroyed with it
  snapshot_sender_.reset();
  transport_->Close();
  if (absl::Status status = apply_loop_->Flush(); !status.ok()) {
    spdlog::error("the store could not be flushed: {}; the next start replays the log",
                  std::string(status.message()));
  }
  NoteStop(raft_loop_->CloseLog());
}

void Node::AskRooms(std::function<void()> answered) {
  raft_loop_->Post(NodeInput{[this, answered = std::move(answered)](const raft::RawNode&) {
    apply_loop_->Ask(answered);
  }});
}

std::string Node::StatusLine() const {
  const RaftFacts& facts = raft_loop_->facts();
  const std::uint64_t term = facts.term;
  const std::uint64_t leader = facts.leader;
  if (leader == 0) return fmt::format("no leader in term {}", term);
  if (leader == identity_.self.value) return fmt::format("leader in term {}", term);
  return fmt::format("{} of {:x} in term {}", is_learner_ ? "learner" : "follower", leader, term);
}

std::uint64_t Node::raft_term() const { return raft_loop_->facts().term; }

bool Node::has_leader() const { return raft_loop_->facts().leader != 0; }

NodeStatus Node::Status() const {
  const RaftFacts& facts = raft_loop_->facts();
  const storage::EngineStats stats = apply_loop_->engine_stats();
  apply_loop_->RefreshStats();  // for who asks again
  NodeStatus status;
  status.cluster_id = identity_.cluster_id;
  status.member_id = identity_.self.value;
  status.is_learner = is_learner_;
  status.leader_id = facts.leader;
  status.raft_term = facts.term;
  status.last_index = facts.last_index;
  status.applied_index = apply_loop_->applied_index();
  status.bytes_on_disk = stats.bytes_on_disk + stats.memtable_bytes;
  status.bytes_in_use = stats.bytes_live_estimate + stats.memtable_bytes;
  status.keys_estimate = stats.keys_estimate;
  return status;
}

}  // namespace stele::server
