// What a member does beside serving: automatic compaction, the scrub, checks of its state, backups,
// and what it does as disk space runs out and returns.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "src/server/maintenance/auto_compaction.h"
#include "src/server/maintenance/scrub.h"
#include "src/server/maintenance/state_watch.h"
#include "src/server/member/common.h"
#include "src/server/member/leadership.h"
#include "src/server/member/replica.h"
#include "src/server/member/threads.h"
#include "src/server/metrics/room_meters.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/recovery/repair.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

class Maintenance {
 public:
  // All outlive this object.
  struct Dependencies {
    const Common* common;
    Lifecycle* lifecycle;
    MemberStorage* storage;
    Repair* repair;
    Threads* threads;
    Replica* replica;  // connected
    PeerTransport* transport;
    Leadership* leadership;
  };

  explicit Maintenance(const Dependencies& deps);

  // Before Start. Automatic compactions then take the same way as those of clients.
  void CompactThrough(Proposer* proposer) { compactions_ = proposer; }
  // Begins the periodic work, once the threads run.
  void Start();
  // On the apply thread, or before it runs.
  void TellAlarms();

  // Any thread.
  void OnDiskLevel(DiskSpace::Level level);
  void HandOverIfShort();
  void OnCompacted();
  void ReclaimIfDue();
  absl::Status Defragment();
  void MakeBackup(bool asks_for_own_format, BackupDone done);

  Scrub& scrub() const { return *scrub_; }
  StateWatch& state_watch() const { return *state_watch_; }
  ApiMeters* api_meters() { return &api_meters_; }

 private:
  void MakeScrub(Repair* repair);
  void MakeStateWatch(Repair* repair, PeerTransport* transport);
  bool HasMuchGarbage() const;
  void StartAutoCompaction();
  void TickAutoCompaction();
  void RecountKeptData();

  const Options& options_;
  const Clock& clock_;
  Lifecycle& lifecycle_;
  MemberStorage& storage_;
  Threads& threads_;
  Replica& replica_;
  Leadership& leadership_;
  Proposer* compactions_ = &replica_.proposals();
  ApiMeters api_meters_;
  std::unique_ptr<Scrub> scrub_;
  std::unique_ptr<StateWatch> state_watch_;
  std::unique_ptr<AutoCompaction> auto_compaction_;  // peer loop's thread
  std::set<std::string> told_alarms_;                // apply thread
  std::atomic<std::uint64_t> backups_{0};            // begun in this life
  std::atomic<std::uint64_t> reclaim_wishes_{0};
  std::atomic<std::uint64_t> room_attempts_{0};
  std::atomic<bool> is_purge_posted_ = false;
  std::atomic<std::int64_t> handed_over_at_ns_{std::numeric_limits<std::int64_t>::min() / 2};
};

}  // namespace stele::server
