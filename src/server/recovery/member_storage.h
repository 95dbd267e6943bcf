// The member's log and store: recovers or creates them, and watches the space of their disk.
//
// Of the thread that starts the node. Once Raft runs, the accessors may be used by any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "src/server/flags/memory_budget.h"
#include "src/server/flags/options.h"
#include "src/server/maintenance/disk_space.h"
#include "src/server/recovery/advice.h"
#include "src/server/recovery/boot_state.h"
#include "src/server/recovery/kept_data.h"
#include "src/server/recovery/lifecycle.h"
#include "src/server/recovery/wal_location.h"
#include "src/storage/engine/flush_fence.h"
#include "src/storage/file_system.h"
#include "src/storage/member/current_store.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/disk.h"
#include "src/storage/member/identity.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

class MemberStorage {
 public:
  // Finds out who a member without data is. kDataLoss: it must be repaired.
  using Begin = std::function<absl::StatusOr<BootstrapPlan>()>;

  // All outlive this object.
  struct Dependencies {
    const Options* options;
    const MemoryBudget* memory_budget;
    Host* host;
    Disk* disk;
    DataDir* data_dir;
    Lifecycle* lifecycle;
    BootState* boot;
    Begin begin;
  };
  // Any thread.
  struct Outputs {
    std::function<void(const absl::Status&)> store_failed;
    std::function<void(const absl::Status&)> damaged;
    std::function<void(DiskSpace::Level)> disk_level;
  };

  MemberStorage(const Dependencies& deps, Outputs outputs);

  // Before anything else is opened: if the disk is full, the start needs the reserve, and if that
  // is used up, it needs space.
  absl::Status WatchDisk(const std::function<bool()>& give_up);
  // The log and the store as they were left. kDataLoss: something is damaged.
  absl::Status Recover();
  // After Recover: what this member has becomes a cluster of one (docs/backup.md).
  absl::Status ForceNewCluster(const std::function<bool()>& give_up);
  void Close();

  // See storage::CompactionPace. Any thread.
  int compaction_slowdown() const { return compaction_slowdown_; }
  void set_compaction_slowdown(int slowdown) { compaction_slowdown_ = slowdown; }

  storage::LogStoreOptions LogOptions() const { return wal_location_.LogOptions(); }
  WalLocation* wal_location() { return &wal_location_; }
  Disk* disk() const { return &disk_; }
  storage::FileSystem* file_system() const { return &file_system_; }
  const DataDir& data_dir() const { return data_dir_; }
  Advice advice() const { return Advice::For(options_, data_dir_); }
  DiskSpace* disk_space() const { return disk_space_.get(); }
  KeptData* kept_data() { return &kept_data_; }
  storage::FlushFence* flush_fence() { return &flush_fence_; }

  // These need a successful Recover.
  const PeerIdentity& identity() const { return identity_; }
  CurrentStore* store() const { return store_.get(); }
  std::shared_ptr<const storage::ReadView> View() const { return store_->View(); }
  const storage::LogStore& log() const { return *log_; }  // until TakeLog
  std::unique_ptr<storage::LogStore> TakeLog() { return std::move(log_); }

 private:
  bool AwaitInode();
  absl::Status OpenLog();
  absl::Status Bootstrap();
  absl::Status OpenStore();
  absl::Status FoundStore();
  absl::Status ReplayKnown();
  absl::Status CheckNotRemoved();
  InitialMember OnlyMember() const;

  const Options& options_;
  const MemoryBudget& memory_budget_;
  Host& host_;
  Disk& disk_;
  storage::FileSystem& file_system_;
  DataDir& data_dir_;
  Lifecycle& lifecycle_;
  BootState& boot_;
  const Begin begin_;
  const Outputs outputs_;
  storage::FlushFence flush_fence_;  // outlives the store
  std::atomic<int> compaction_slowdown_ = 1;
  KeptData kept_data_;
  WalLocation wal_location_;
  std::unique_ptr<DiskSpace> disk_space_;
  PeerIdentity identity_;
  std::vector<stelepb::MemberRecord> bootstrap_members_;
  std::unique_ptr<storage::LogStore> log_;  // until the raft loop owns it
  std::unique_ptr<CurrentStore> store_;
};

}  // namespace stele::server
