// Reads a member's meters once a second, for `stele status`, readiness and the pace of compactions.
#pragma once

#include <mutex>
#include <vector>

#include "src/server/member/cluster_member.h"
#include "src/server/member/common.h"
#include "src/server/monitoring/recent_timings.h"
#include "src/storage/engine/compaction_pace.h"

namespace stele::server {

class LatencyMonitor {
 public:
  // Both outlive this object, and the member is stopped before it is destroyed.
  LatencyMonitor(const Common* common, ClusterMember* member)
      : common_(*common), member_(*member) {}

  // REQUIRES: the member serves clients, so that all its threads exist.
  void Start();
  // Any thread.
  Timings timings() const;
  // How long a write takes without load. Any thread.
  absl::Duration commit_time() const;

 private:
  void Tick();
  void ReportStalls(const Timings& timings);
  TimingTotals ReadTotals() const;
  bool IsCompactionUrgent() const;

  const Common& common_;
  ClusterMember& member_;
  std::vector<int> threads_;
  std::vector<int> store_threads_;
  bool flush_hangs_ = false;
  storage::CompactionPace pace_;
  mutable std::mutex mutex_;
  RecentTimings recent_;         // guarded by mutex_
  absl::Duration fastest_sync_;  // the same; zero before the first
};

}  // namespace stele::server
