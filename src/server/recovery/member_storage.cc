#include "src/server/recovery/member_storage.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/server/recovery/ignored_flags.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/open_files.h"
#include "src/storage/engine/rocks_options.h"
#include "src/storage/member/committed_log.h"
#include "src/storage/member/new_member.h"
#include "src/storage/member/replay_log.h"
#include "src/storage/member/stored_history.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

// Brings the store in `dir` to the end of the log. Nobody else is left who could say otherwise, and
// what was acknowledged may be committed without this member having heard of it. Returns the jump
// that the new cluster needs.
absl::StatusOr<storage::RevisionJump> ApplyAll(Disk* disk, const storage::LogStore& log,
                                               const std::string& dir, std::int64_t unix_ms) {
  STELE_TRY_ASSIGN(const auto engine, disk->OpenStore(dir, {}));
  STELE_TRY_ASSIGN(const auto machine, storage::StateMachine::Open(engine.get(), {}));
  STELE_TRY(ReplayLog(log, log.last_index(), machine.get()));
  STELE_TRY(engine->Flush());
  // The other members may have served later revisions. A standby's are those of its source.
  const auto view = machine->View();
  if (view->Members().size() == 1 || !storage::ServesAlone(view->follow().plan())) {
    return storage::RevisionJump();
  }
  const std::int64_t revision = view->current_revision();
  return storage::JumpOfOneMember(storage::JumpAbove(revision, 0), revision, unix_ms);
}

// A compaction keeps its inputs until its outputs are written, so a small disk needs small tables.
std::size_t TableFileBytes(const absl::StatusOr<DiskSize>& disk) {
  const std::uint64_t usual = storage::RocksEngineOptions().table_file_bytes;
  return disk.ok() ? std::clamp(disk->total / 64, std::uint64_t{2} << 20U, usual) : usual;
}

}  // namespace

MemberStorage::MemberStorage(const Dependencies& deps, Outputs outputs)
    : options_(*deps.options),
      memory_budget_(*deps.memory_budget),
      host_(*deps.host),
      disk_(*deps.disk),
      file_system_(*disk_.files()),
      data_dir_(*deps.data_dir),
      lifecycle_(*deps.lifecycle),
      boot_(*deps.boot),
      begin_(deps.begin),
      outputs_(std::move(outputs)),
      kept_data_(deps.disk, deps.data_dir),
      wal_location_(options_, deps.disk, deps.data_dir) {}

absl::Status MemberStorage::WatchDisk(const std::function<bool()>& give_up) {
  disk_space_ = std::make_unique<DiskSpace>(
      DiskSpace::Options{data_dir_.reserve(), options_.disk_reserve_bytes}, &file_system_,
      [this] { return disk_.Measure(data_dir_.member()); });
  disk_space_->RunOnce();
  // A start creates files.
  while (disk_space_->level() == DiskSpace::Level::kExhausted ||
         disk_space_->shortage() == DiskSpace::Shortage::kInodes) {
    if (give_up()) return absl::CancelledError("told to stop while waiting for disk space");
    host_.Sleep(disk_space_->IdleTime());
    disk_space_->RunOnce();
  }
  disk_space_->set_changed(outputs_.disk_level);
  boot_.set_lacks_file([this] { return AwaitInode(); });
  return absl::OkStatus();
}

bool MemberStorage::AwaitInode() {
  return disk_space_->AwaitInode([this] {
    host_.Sleep(absl::Milliseconds(20));  // several times between two looks at the disk
    return !*lifecycle_.stopping();
  });
}

absl::Status MemberStorage::Recover() {
  Close();
  absl::Status status = wal_location_.Attach();
  if (status.ok()) status = boot_.Open();
  if (status.ok()) status = data_dir_.HasLog() ? OpenLog() : Bootstrap();
  if (status.ok()) status = boot_.Check(identity_, log_->end());
  if (status.ok()) status = OpenStore();
  if (status.ok()) status = ReplayKnown();
  if (status.ok()) status = CheckNotRemoved();
  if (status.ok()) status = boot_.CountStart(*View(), log_->end(), options_.force_new_cluster);
  if (status.ok()) WarnOfIgnoredFlags(options_, boot_.origin(), identity_, *View());
  return status;
}

void MemberStorage::Close() {
  log_.reset();
  store_.reset();
}

absl::Status MemberStorage::OpenLog() {
  STELE_TRY_ASSIGN(log_, storage::LogStore::Open(&file_system_, data_dir_.wal(), LogOptions()));
  identity_ = {log_->identity().cluster_id, raft::NodeId{log_->identity().member_id}};
  return absl::OkStatus();
}

absl::Status MemberStorage::Bootstrap() {
  STELE_TRY_ASSIGN(BootstrapPlan plan, begin_());
  identity_ = plan.identity;
  bootstrap_members_ = std::move(plan.members);
  STELE_TRY(boot_.Found(identity_, bootstrap_members_));
  STELE_TRY_ASSIGN(log_, wal_location_.Create(identity_, plan.conf_state));
  return absl::OkStatus();
}

absl::Status MemberStorage::OpenStore() {
  STELE_TRY(CheckStoreCanBeOpened(&disk_, data_dir_.store(), *log_));
  const raft::Index base = log_->LatestSnapshot().last.index;
  storage::RocksEngineOptions engine;
  engine.background_failed = [this](const absl::Status& status) {
    // A member that is stopping must not restart because its last flush finds the disk full.
    if (!*lifecycle_.stopping() || !absl::IsResourceExhausted(status)) {
      outputs_.store_failed(status);
    }
  };
  engine.damaged = outputs_.damaged;
  engine.fence = &flush_fence_;
  engine.room_for_others = [this] { return disk_space_->RoomBesideCompactions(); };
  engine.compaction_lacks_room = [this] { disk_space_->CompactionLacksRoom(); };
  engine.flush_lacks_room = [this] { disk_space_->MakeRoom(); };
  engine.flush_lacks_file = [this] { return AwaitInode(); };
  engine.open_files_max = StoreFiles(OpenFileLimit());
  engine.table_file_bytes = TableFileBytes(disk_.Measure(data_dir_.member()));
  engine.block_cache_bytes = memory_budget_.block_cache_bytes;
  const Memtables memtables =
      PlanMemtables(memory_budget_, QuotaBytes(options_), disk_space_->available(),
                    storage::MovableFileBytes(engine));
  engine.memtable_bytes = memtables.bytes;
  engine.memtables_max = memtables.count;
  engine.compaction_slowdown = [this] { return compaction_slowdown(); };
  if (QuotaBytes(options_) > 0) {
    const auto quota = static_cast<std::uint64_t>(QuotaBytes(options_));
    engine.slow_writes_from_bytes = quota + std::max<std::uint64_t>(quota / 3, 64U << 20U);
  }
  auto store = CurrentStore::Open(
      &file_system_, data_dir_.store(), SnapshotStoreName(base),
      [this, engine](const std::string& dir) { return disk_.OpenStore(dir, engine); },
      memory_budget_.state_machine);
  if (!store.ok()) return store.status();
  store_ = *std::move(store);
  store_->set_before_switch([this](storage::Engine* former, storage::Engine* next) {
    return kept_data_.BeforeSnapshot(former, next);
  });
  absl::Status finished = FinishInstall(*log_, store_.get());
  if (!finished.ok()) return Prefix(data_dir_.store() + ": ", finished);
  const raft::Index applied = store_->state_machine().applied_index();
  if (applied > log_->last_index()) {
    return absl::DataLossError(
        fmt::format("{}: ends at entry {}, but the store in {} has applied up to {}",
                    data_dir_.wal(), log_->last_index().value, data_dir_.store(), applied.value));
  }
  return applied.value == 0 ? FoundStore() : absl::OkStatus();
}

// Every member's store begins with the founders: entries then lead to the same state everywhere.
absl::Status MemberStorage::FoundStore() {
  if (!store_->View()->Members().empty()) return absl::OkStatus();
  if (bootstrap_members_.empty()) {
    bootstrap_members_ = {boot_.record().founders().begin(), boot_.record().founders().end()};
  }
  if (bootstrap_members_.empty()) {
    // The log was made, and a crash took what the store had not flushed.
    STELE_TRY_ASSIGN(BootstrapPlan plan, begin_());
    if (plan.identity.cluster_id != identity_.cluster_id) {
      return AnotherClusterError(options_, identity_, plan);
    }
    bootstrap_members_ = std::move(plan.members);
  }
  STELE_TRY(store_->state_machine().Bootstrap(bootstrap_members_));
  return store_->engine().Flush();
}

// A crash takes what the store had not flushed. Members, their URLs and their starts must be known
// before anybody asks for them, or is asked: the vote of one who forgot could cost what it
// acknowledged.
absl::Status MemberStorage::ReplayKnown() {
  absl::Status status = ReplayKnownCommitted(*log_, boot_.record(), &store_->state_machine());
  return status.ok() ? status : Prefix(data_dir_.wal() + ": ", status);
}

absl::Status MemberStorage::CheckNotRemoved() {
  if (!absl::c_linear_search(View()->RemovedMembers(), identity_.self.value)) {
    return absl::OkStatus();
  }
  lifecycle_.set_removed(true);
  return MemberRemovedError();
}

// The member as the only one of a new cluster.
InitialMember MemberStorage::OnlyMember() const {
  InitialMember self{options_.name, options_.initial_advertise_peer_urls};
  const bool told = options_.Given("initial-advertise-peer-urls") || options_.from_file;
  for (const stelepb::MemberRecord& member : store_->View()->Members()) {
    if (told || member.id() != identity_.self.value || member.peer_urls().empty()) continue;
    self.peer_urls = {member.peer_urls().begin(), member.peer_urls().end()};
  }
  std::sort(self.peer_urls.begin(), self.peer_urls.end());
  return self;
}

// The data stays as it is until the new member's is complete.
absl::Status MemberStorage::ForceNewCluster(const std::function<bool()>& give_up) {
  // Forcing a member that is alone already would only give it new ids.
  const bool acts_again = options_.force_new_cluster_at_every_start && View()->Members().size() > 1;
  if (boot_.origin().keeps_force_flag && !acts_again) {
    spdlog::warn("--force-new-cluster has done its work: remove the flag");
    return absl::OkStatus();
  }
  if (View()->Members().size() > 2) {
    spdlog::warn(
        "--force-new-cluster: keep the other members from starting with their old data, because "
        "a majority of them would serve clients as a second cluster");
  }
  NewMember member;
  member.forced = true;
  member.wal_dir = wal_location_.wal_dir();
  member.id_salt =
      SaltOfForce(fmt::format("{:016x}{:016x}", host_.RandomBits(), host_.RandomBits()),
                  log_->last_index().value);
  const InitialMember self = OnlyMember();
  member.plan = PlanFounding({self}, self.name, options_.initial_cluster_token, member.id_salt);
  const std::string dir = data_dir_.restoring();
  absl::Status status = file_system_.CreateDir(dir);
  if (status.ok()) status = file_system_.CreateDir(dir + "/store");
  if (status.ok()) status = store_->engine().Checkpoint(NewStoreDir(dir));
  const auto jump =
      status.ok() ? ApplyAll(&disk_, *log_, NewStoreDir(dir), host_.UnixMilliseconds()) : status;
  status = jump.status();
  member.jump = jump.value_or(storage::RevisionJump());
  if (status.ok()) status = MakeNewMember(&disk_, dir, member);
  // The new member keeps a reserve of its own.
  if (status.ok() && file_system_.Exists(data_dir_.reserve())) {
    status = file_system_.Remove(data_dir_.reserve());
  }
  const raft::Index last = log_->last_index();
  const PeerIdentity former = identity_;
  Close();
  if (status.ok()) status = data_dir_.PutRestoredInPlace();
  if (!status.ok()) return Prefix("--force-new-cluster: ", status);
  status = WatchDisk(give_up);
  if (status.ok()) status = Recover();
  if (!status.ok()) return status;
  spdlog::warn(
      "--force-new-cluster: member {:x} of cluster {:x}, with all it had up to entry {}, is now "
      "the "
      "only member {:x} of the new cluster {:x}; its former data is in {}",
      former.self.value, former.cluster_id, last.value, identity_.self.value, identity_.cluster_id,
      data_dir_.former());
  return absl::OkStatus();
}

}  // namespace stele::server
