#include "tests/sim/full/daemon_rooms.h"

#include <algorithm>
#include <any>
#include <array>
#include <optional>
#include <variant>

#include "absl/strings/str_cat.h"
#include "src/server/api/kv.h"
#include "src/server/api/lease.h"
#include "src/storage/mvcc/meta_keys.h"

namespace stele::sim {
namespace {

constexpr char kStoreDir[] = "/store";

}  // namespace

// A memory engine that is on the list of open ones, because a crash strikes those.
class DaemonRooms::CrashingEngine final : public storage::MemEngine {
 public:
  CrashingEngine(std::shared_ptr<storage::MemDisk> disk, std::string dir,
                 std::set<CrashingEngine*>* open, const storage::FlushFence* fence)
      : MemEngine(std::move(disk), std::move(dir), fence), open_(open) {
    open_->insert(this);
  }
  ~CrashingEngine() override { open_->erase(this); }

 private:
  std::set<CrashingEngine*>* const open_;
};

DaemonRooms::DaemonRooms(Member* member, Surroundings around)
    : member_(member),
      around_(std::move(around)),
      random_(around_.seed, "rooms", member->id().value) {}

DaemonRooms::~DaemonRooms() = default;

absl::Duration DaemonRooms::ElectionTimeout() const {
  return absl::Microseconds(around_.swarm->tick * around_.swarm->election_ticks);
}

Micros DaemonRooms::WakeDelay() {
  return 20 + random_.Exponential(member_->is_calm() ? 20 : around_.swarm->apply_mean / 4);
}

// --- A life begins -------------------------------------------------------------------------------

absl::StatusOr<std::unique_ptr<storage::Engine>> DaemonRooms::OpenEngine(const std::string& dir) {
  if (!member_->disk()->files()->Exists(dir)) return absl::NotFoundError(dir);
  return std::make_unique<CrashingEngine>(mem_disk_, dir, &engines_, member_->fence());
}

bool DaemonRooms::Recover(const storage::LogStore& log) {
  storage::FileSystem* files = member_->disk()->files();
  const raft::Index base = log.LatestSnapshot().last.index;
  if (!files->CreateDir(kStoreDir).ok() || !files->SyncDir("/").ok()) return false;
  auto store =
      server::CurrentStore::Open(files, kStoreDir, server::SnapshotStoreName(base),
                                 [this](const std::string& dir) { return OpenEngine(dir); });
  if (!store.ok()) return false;
  store_ = *std::move(store);
  if (store_->state_machine().applied_index() < log.first_index().Previous()) {
    if (!store_->SwitchTo(server::SnapshotStoreName(base)).ok()) return false;
    around_.journal->Reach(Mark::kSwitchAfterCrash);
  }
  const raft::Index applied = store_->state_machine().applied_index();
  return applied >= log.first_index().Previous() && applied <= log.last_index();
}

void DaemonRooms::Start(Process process) {
  process_ = std::move(process);
  around_.witness->OnState(member_->id(), *store_->View());
  if (std::exchange(has_run_, true)) around_.counts->Reach(FullMark::kStoreReplayed);
  MakeStage();
  MakeMethods();
  process_.wake_apply();  // a compaction may be unfinished
}

server::ApplyStage::Options DaemonRooms::StageOptions() const {
  const FullSwarm& swarm = *around_.full_swarm;
  server::ApplyStage::Options options;
  options.apply.snapshot_count = around_.swarm->snapshot_count;
  options.apply.unflushed_max = around_.swarm->flush_every;
  options.apply.entries_per_pass = swarm.entries_per_pass;
  options.watch.ids = {cluster_id(), member_id()};
  options.watch.stream_bytes_max = swarm.stream_bytes;
  options.watch.inbox_bytes_max = swarm.inbox_bytes;
  options.watch.response_bytes = swarm.response_bytes;
  options.watch.max_fragment_bytes = swarm.fragment_bytes;
  options.watch.slice_revisions = swarm.slice_revisions;
  options.watch.pass_inputs = swarm.pass_inputs;
  options.watch.progress_interval = absl::Seconds(2);
  options.lease.election_timeout = ElectionTimeout();
  options.lease.is_stalled = [this] { return member_->facts().leader_is_stalled.load(); };
  return options;
}

server::ApplyStage::Outputs DaemonRooms::StageOutputs() {
  server::ApplyStage::Outputs outputs;
  outputs.post = [this](server::RaftInput input, bool /*wake*/) {
    if (std::holds_alternative<server::ReleaseInput>(input)) {
      around_.journal->Reach(Mark::kLogReleased);
    }
    process_.post(std::move(input));
  };
  outputs.applied = [this](storage::ApplyOutput* output) {
    around_.witness->OnPublished(member_->id(), *output);
    if (watch_counters().slow_watchers > 0) around_.counts->Reach(FullMark::kWatcherLagged);
  };
  outputs.resolving = [this](const std::vector<storage::CommandResult>& results) {
    around_.witness->OnResults(member_->id(), results);
  };
  outputs.store_replaced = [this] {
    around_.journal->Reach(Mark::kSnapshotInstalled);
    around_.counts->Reach(FullMark::kStoreReplaced);
    around_.counts->Reach(FullMark::kWatchSawSnapshot,
                          static_cast<std::uint64_t>(watch_counters().watchers.load()));
    around_.witness->OnState(member_->id(), *store_->View());
  };
  outputs.store_failed = [](const absl::Status& /*status*/) { throw ProcessDeath{}; };
  outputs.wake_watch = [this] { hub_driver_->Wake(WakeDelay()); };
  return outputs;
}

void DaemonRooms::MakeStage() {
  server::ApplyStage::Dependencies around;
  around.store = store_.get();
  around.clock = member_;
  around.proposals = process_.proposals;
  around.reads = process_.reads;
  around.forwarder = this;
  around.raft_term = [this] { return raft_term(); };
  around.random = [this] { return random_.Fraction(); };
  stage_ = std::make_unique<server::ApplyStage>(StageOptions(), std::move(around), StageOutputs());
  hub_driver_ = std::make_unique<PumpDriver>(&stage_->watch_hub(), around_.queue, member_);
  watches_ = std::make_unique<server::WatchService>(&stage_->watch_hub());
  lease_driver_ = std::make_unique<PumpDriver>(leases(), around_.queue, member_);
  leases()->set_wake([this] { lease_driver_->Wake(WakeDelay()); });
  stage_->apply_loop().set_wake([this] { process_.wake_apply(); });
}

void DaemonRooms::ChangeSetting(const stelepb::SettingChange& change) {
  stelepb::Command command;
  *command.mutable_setting() = change;
  process_.proposals->set_apply_rule(storage::kNewestApplyRule);
  process_.proposals->Propose(&command, [](const storage::CommandResult&) {});
}

void DaemonRooms::MakeMethods() {
  methods_ = std::make_unique<server::MethodRows>();
  server::ClientPorts ports;
  ports.facts = this;
  ports.proposer = process_.proposals;
  ports.reader = process_.reads;
  ports.compaction = &stage_->apply_loop();
  ports.lease_clock = leases();
  ports.random = [this] { return random_.Next(); };
  const auto no_quota =
      std::make_shared<const server::Quota>(-1, this, process_.proposals, process_.reads);
  server::AddKvMethods({128}, ports, no_quota, methods_.get());
  const std::int64_t ttl_min = absl::ToInt64Seconds(ElectionTimeout() * 1.5 + absl::Seconds(1));
  server::AddLeaseMethods({ttl_min}, ports, no_quota, methods_.get());
  methods_->Add(watches_->WatchMethod());
}

// --- A life ends ---------------------------------------------------------------------------------

void DaemonRooms::Stop() {
  for (const OpenCall& open : calls_) open.call->Break();
  calls_.clear();
  // What was written and not flushed is lost from any batch on.
  for (CrashingEngine* engine : engines_) engine->Crash(random_.Next());
  methods_.reset();
  lease_driver_.reset();
  watches_.reset();
  stage_.reset();
  hub_driver_.reset();
  store_.reset();
}

// --- Running -------------------------------------------------------------------------------------

raft::EntryId DaemonRooms::applied() const {
  return {store_->state_machine().applied_index(), store_->state_machine().applied_term()};
}

bool DaemonRooms::RunApply() {
  member_->disk()->Begin(around_.queue->now());
  return stage_->apply_loop().RunOnce();
}

void DaemonRooms::OnRoleChange(const server::RaftLoop::RoleChange& change) {
  leases()->OnRoleChange(change);
}

void DaemonRooms::MakeSnapshot(std::function<void(SnapshotCargo)> done) {
  std::string dir = absl::StrCat("/copy-", next_copy_++);
  stage_->apply_loop().MakeSnapshot(
      dir, [this, dir,
            done = std::move(done)](const absl::StatusOr<server::ApplyLoop::StoreCopy>& copy) {
        if (!copy.ok()) throw Violation("a snapshot cannot be made");
        SnapshotCargo cargo{copy->last, mem_disk_->Load(dir)};
        mem_disk_->Remove(dir);
        done(std::move(cargo));
      });
}

// As SnapshotReceiver does when all files are there.
bool DaemonRooms::Receive(SnapshotCargo cargo) {
  const std::string target = store_->PathOf(server::SnapshotStoreName(cargo.last.index));
  storage::FileSystem* files = member_->disk()->files();
  member_->disk()->Begin(around_.queue->now());
  absl::Status status = files->RemoveTree(target);
  if (status.ok()) status = files->CreateDir(target);
  if (status.ok()) status = files->SyncDir(kStoreDir);
  if (!status.ok()) return false;
  mem_disk_->Save(target, std::any_cast<storage::FamilyMaps>(cargo.content));
  return true;
}

void DaemonRooms::ForgetEndedCalls() {
  std::erase_if(calls_, [](const OpenCall& open) { return open.call->ended(); });
}

void DaemonRooms::CallUnary(std::string_view path, const std::shared_ptr<SimCall>& call,
                            const std::string& request) {
  ForgetEndedCalls();
  calls_.push_back({call, nullptr});
  methods_->Find(path)->on_request(call, request);
}

std::weak_ptr<server::CallHandler> DaemonRooms::OpenStream(std::string_view path,
                                                           const std::shared_ptr<SimCall>& call) {
  ForgetEndedCalls();
  std::shared_ptr<server::CallHandler> handler = methods_->Find(path)->on_stream(call);
  calls_.push_back({call, handler});
  return handler;
}

void DaemonRooms::Ask(raft::NodeId leader, std::int64_t lease_id, bool renew,
                      server::LeaseClock::Done done) {
  around_.ask_lease(member_->id(), leader, lease_id, renew, std::move(done));
}

bool DaemonRooms::CompactionFinished() {
  return store_->state_machine().CompactionFinished(store_->View()->compact_revision());
}

std::uint64_t DaemonRooms::StateHash() {
  const std::shared_ptr<const storage::EngineSnapshot> snapshot = store_->engine().Snapshot();
  std::uint64_t hash = 0;
  const auto mix = [&hash](std::string_view text) {
    hash = MixBits(hash + text.size() + 1);
    for (const char letter : text) hash = hash * 31 + static_cast<unsigned char>(letter);
  };
  for (const storage::Family family : {storage::Family::kMeta, storage::Family::kKey,
                                       storage::Family::kHistory, storage::Family::kRev}) {
    const std::unique_ptr<storage::Iterator> at = snapshot->NewIterator(family, "");
    for (at->Seek(""); at->Valid(); at->Next()) {
      // Each member saves its own count, when its batches happen to end.
      if (family == storage::Family::kMeta && at->key() == storage::kKeptBytesKey) continue;
      mix(at->key());
      mix(at->value());
    }
  }
  return hash;
}

}  // namespace stele::sim
