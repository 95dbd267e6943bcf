#include "src/server/node/latency_monitor.h"

#include <cstdint>
#include <utility>

#include "src/server/monitoring/thread_times.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {

void LatencyMonitor::Start() {
  member_.threads().peer_loop().RunAfter(absl::Seconds(1), [this] {
    Tick();
    Start();
  });
}

Timings LatencyMonitor::timings() const {
  const std::lock_guard lock(mutex_);
  return recent_.Get();
}

void LatencyMonitor::Tick() {
  if (threads_.empty()) threads_ = RequestThreads();
  TimingTotals totals = ReadTotals();
  absl::Duration latency =
      absl::Milliseconds(member_.replica().watch_hub().counters().write_delay_ms.load());
  {
    const std::lock_guard lock(mutex_);
    latency += recent_.Add(std::move(totals));
  }
  const int slowdown = pace_.Next(latency);
  member_.storage().set_compaction_slowdown(IsCompactionUrgent() ? 1 : slowdown);
}

TimingTotals LatencyMonitor::ReadTotals() const {
  const Replica& replica = member_.replica();
  TimingTotals totals;
  totals.at = common_.clock.Now();
  totals.wal_writes = replica.raft_loop().meters().write_seconds.Read();
  totals.wal_syncs = replica.raft_loop().meters().sync_seconds.Read();
  totals.applies = replica.apply_loop().meters().apply_seconds.Read();
  totals.commit_index = replica.facts().commit_index;
  totals.applied_index = replica.apply_loop().applied_index();
  totals.threads = ReadThreadTimes(threads_);
  for (PeerValues& peer : member_.peers().transport().Values()) {
    if (peer.connected) totals.round_trips[peer.member_id] = std::move(peer.round_trip_seconds);
  }
  return totals;
}

// Space is running out, or an operator is waiting.
bool LatencyMonitor::IsCompactionUrgent() const {
  const std::uint64_t bytes = member_.replica().apply_loop().space_use().total;
  const std::int64_t quota = QuotaBytes(common_.options);
  const DiskSpace& disk = *member_.storage().disk_space();
  const ApiMeters& api = *member_.maintenance().api_meters();
  return (quota > 0 && bytes > static_cast<std::uint64_t>(quota) / 4 * 3) ||
         disk.level() != DiskSpace::Level::kEnough || disk.available() < bytes ||
         api.defragments_begun.value() > api.defragments_ended.value();
}

}  // namespace stele::server
