#include "src/server/member/maintenance.h"

#include <optional>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/version.h"
#include "src/server/maintenance/held_tables.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/backup/backup_source.h"
#include "src/storage/backup/etcd_snapshot_source.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

// When all members are short of space, leadership must not go round and round.
constexpr absl::Duration kHandOverAgainAfter = absl::Seconds(30);
// Meanwhile there may be no room for deletes and compactions, which are what helps.
constexpr absl::Duration kMakeRoomAgainAfter = absl::Seconds(20);
constexpr absl::Duration kRecountInterval = absl::Seconds(10);

}  // namespace

Maintenance::Maintenance(const Dependencies& deps)
    : options_(deps.common->options),
      clock_(deps.common->clock),
      lifecycle_(*deps.lifecycle),
      storage_(*deps.storage),
      threads_(*deps.threads),
      replica_(*deps.replica),
      leadership_(*deps.leadership) {
  MakeStateWatch(deps.repair, deps.transport);
  MakeScrub(deps.repair);
}

void Maintenance::Start() {
  threads_.peer_loop().Post([this] {
    state_watch_->Start();
    RecountKeptData();
  });
  StartAutoCompaction();
}

void Maintenance::MakeScrub(Repair* repair) {
  Scrub::Options options;
  options.interval = absl::Seconds(options_.scrub_interval_s);
  options.log_dir = storage_.data_dir().wal();
  options.store_files = [this] { return storage_.store()->Files(); };
  options.damaged = [repair](const absl::Status& damage) { repair->EnterQuarantine(damage); };
  scrub_ = std::make_unique<Scrub>(std::move(options), storage_.file_system(), &clock_);
}

void Maintenance::MakeStateWatch(Repair* repair, PeerTransport* transport) {
  StateWatch::Surroundings deps;
  deps.self = replica_.identity().self;
  deps.cluster_id = replica_.identity().cluster_id;
  deps.facts = &replica_.facts();
  deps.applied_index = [this] { return replica_.apply_loop().applied_index(); };
  deps.voters = [this] { return VotersOf(replica_.View()->Members()); };
  deps.propose_check = [this] {
    stelepb::Command command;
    command.mutable_state_check();
    // Lost, it is followed by another.
    replica_.proposals().Propose(&command, [](const storage::CommandResult&) {});
  };
  deps.report = [transport](raft::NodeId leader, const stelepb::StateReport& report,
                            StateWatch::Done done) {
    transport->ReportState(leader, report, std::move(done));
  };
  deps.differs = [repair](const absl::Status& status) { repair->EnterQuarantine(status); };
  state_watch_ = std::make_unique<StateWatch>(&threads_.peer_loop(), std::move(deps));
}

void Maintenance::StartAutoCompaction() {
  auto_compaction_ = MakeAutoCompaction(options_.auto_compaction, clock_.Now(),
                                        replica_.View()->current_revision());
  if (auto_compaction_ == nullptr) return;
  threads_.peer_loop().Post([this] {
    threads_.peer_loop().RunAfter(auto_compaction_->Interval(), [this] { TickAutoCompaction(); });
  });
}

void Maintenance::TickAutoCompaction() {
  const std::optional<std::int64_t> revision = auto_compaction_->Tick(
      clock_.Now(), replica_.View()->current_revision(), replica_.facts().is_leader);
  threads_.peer_loop().RunAfter(auto_compaction_->Interval(), [this] { TickAutoCompaction(); });
  if (!revision || !storage::ServesAlone(replica_.View()->follow().plan())) return;
  stelepb::Command command;
  command.mutable_compact()->set_revision(*revision);
  command.mutable_caller()->set_server(true);
  compactions_->Propose(&command, [this, revision](const storage::CommandResult& result) {
    // Somebody else may have compacted further.
    const bool compacted = result.status.ok() || absl::IsOutOfRange(result.status);
    if (!compacted) {
      return spdlog::warn("automatic compaction at revision {} failed: {}", *revision,
                          std::string(result.status.message()));
    }
    spdlog::info("automatic compaction at revision {}", *revision);
    threads_.peer_loop().Post(
        [this, revision] { auto_compaction_->OnCompacted(clock_.Now(), *revision); });
  });
}

// The operator may remove a directory at any time.
void Maintenance::RecountKeptData() {
  threads_.files().Post([this] { storage_.kept_data()->Recount(); });
  threads_.peer_loop().RunAfter(kRecountInterval, [this] { RecountKeptData(); });
}

void Maintenance::TellAlarms() {
  std::set<std::string> raised;
  for (const etcdserverpb::AlarmMember& alarm : replica_.View()->Alarms()) {
    raised.insert(fmt::format("alarm {} of member {:x}",
                              etcdserverpb::AlarmType_Name(alarm.alarm()), alarm.memberid()));
  }
  for (const std::string& alarm : raised) {
    if (!told_alarms_.contains(alarm)) spdlog::error("{} is raised", alarm);
  }
  for (const std::string& alarm : told_alarms_) {
    if (!raised.contains(alarm)) spdlog::info("{} is cleared", alarm);
  }
  told_alarms_ = std::move(raised);
}

absl::Status Maintenance::Defragment() {
  api_meters_.defragments_begun.AddFromAny();
  const absl::Duration began = clock_.Now();
  absl::Status status = storage_.store()->ReclaimSpace(lifecycle_.stopping());
  api_meters_.defragment_seconds.ObserveFromAny(absl::ToDoubleSeconds(clock_.Now() - began));
  api_meters_.defragments_ended.AddFromAny();
  replica_.apply_loop().RenewStats();  // who clears the alarm next must not raise it again
  return status.ok() ? AwaitHeldTables(storage_.data_dir().store()) : status;
}

// RocksDB rewrites files only as more is written, and takes a tombstone for as small as it is.
bool Maintenance::HasMuchGarbage() const {
  return storage::IsWorthReclaiming(replica_.apply_loop().space_use(), QuotaBytes(options_),
                                    storage_.disk_space()->available());
}

void Maintenance::OnCompacted() {
  ReclaimIfDue();
  if (is_purge_posted_.exchange(true)) return;
  threads_.reclaim().Post([this] {
    is_purge_posted_ = false;
    storage_.store()->PurgeHistory(lifecycle_.stopping());
  });
}

void Maintenance::ReclaimIfDue() {
  if (storage_.disk_space()->level() == DiskSpace::Level::kEnough && !HasMuchGarbage()) return;
  if (reclaim_wishes_++ > 0) return;  // the running attempt looks again when it ends
  threads_.reclaim().Post([this] {
    const std::uint64_t attempt = ++room_attempts_;
    storage_.disk_space()->set_reclaiming(true);
    const absl::Status status = storage_.store()->ReclaimSpace(lifecycle_.stopping());
    if (*lifecycle_.stopping()) return;
    replica_.apply_loop().RenewStats();
    replica_.apply_loop().Ask([this] {
      storage_.disk_space()->set_reclaiming(false);
      if (reclaim_wishes_.exchange(0) > 1) ReclaimIfDue();
    });
    if (status.ok()) return;
    spdlog::warn("failed to reclaim disk space: {}; retrying", std::string(status.message()));
    threads_.peer_loop().RunAfter(kMakeRoomAgainAfter, [this, attempt] {
      if (attempt == room_attempts_) ReclaimIfDue();  // a later one has its own time
    });
  });
}

// A leader that can take no more writes lets another one lead, who perhaps can.
void Maintenance::OnDiskLevel(DiskSpace::Level level) {
  if (level == DiskSpace::Level::kEnough) return;
  if (HasMuchGarbage()) ReclaimIfDue();
  HandOverIfShort();
}

void Maintenance::HandOverIfShort() {
  if (!replica_.facts().is_leader || replica_.disk_level() == DiskSpace::Level::kEnough ||
      !replica_.peer_fitness().AnyHasRoom()) {
    return;
  }
  const std::int64_t now = absl::ToInt64Nanoseconds(clock_.Now());
  std::int64_t last = handed_over_at_ns_;
  if (now - last < absl::ToInt64Nanoseconds(kHandOverAgainAfter)) return;
  if (!handed_over_at_ns_.compare_exchange_strong(last, now)) return;
  leadership_.LetAnotherLead("short of disk space");
}

// A copy is made of what this member has, leader or not: a backup must be possible without a
// quorum.
void Maintenance::MakeBackup(bool asks_for_own_format, BackupDone done) {
  const std::string& format = options_.snapshot_format;
  const bool is_etcds = format == "etcd" || (format == "auto" && !asks_for_own_format);
  const std::string dir = fmt::format("{}/backup-{}", storage_.data_dir().store(), ++backups_);
  auto shared = std::make_shared<BackupDone>(std::move(done));
  const absl::Duration began = clock_.Now();
  replica_.apply_loop().MakeSnapshot(
      dir, [this, dir, shared, began, is_etcds](absl::StatusOr<ApplyLoop::StoreCopy> copy) {
        threads_.files().Post([this, dir, shared, began, is_etcds, copy = std::move(copy)] {
          api_meters_.backup_seconds.ObserveFromAny(absl::ToDoubleSeconds(clock_.Now() - began));
          if (!copy.ok() || !storage::HasReadableKeys(copy->view->follow())) {
            storage_.file_system()->RemoveTree(dir).IgnoreError();
            return (*shared)(copy.ok() ? storage::IncompleteCopyError() : copy.status());
          }
          if (is_etcds) {
            return (*shared)(storage::OpenEtcdSnapshotSource(storage_.file_system(), dir));
          }
          stelepb::BackupHeader header;
          header.set_cluster_id(replica_.identity().cluster_id);
          header.set_member_id(replica_.identity().self.value);
          header.set_applied_index(copy->last.index.value);
          header.set_applied_term(copy->last.term.value);
          header.set_revision(copy->view->current_revision());
          header.set_stele_version(ReleaseVersion());
          (*shared)(storage::BackupSource::Open(storage_.file_system(), dir, std::move(header)));
        });
      });
}

}  // namespace stele::server
