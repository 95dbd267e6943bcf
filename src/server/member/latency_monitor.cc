#include "src/server/member/latency_monitor.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/server/monitoring/thread_times.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {
namespace {

// `stele status` has the same limit.
constexpr absl::Duration kFlushHangsAfter = absl::Seconds(7);

}  // namespace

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

// A follower's write takes two round trips. Syncs grow with the load, so the fastest one counts.
absl::Duration LatencyMonitor::commit_time() const {
  const std::lock_guard lock(mutex_);
  const Timings timings = recent_.Get();
  absl::Duration round_trip;
  for (const auto& [peer, time] : timings.round_trips) round_trip = std::max(round_trip, time);
  return fastest_sync_ + 2 * round_trip;
}

void LatencyMonitor::Tick() {
  if (threads_.empty()) {
    threads_ = RequestThreads();
    store_threads_ = StoreThreads();
  }
  TimingTotals totals = ReadTotals();
  absl::Duration latency =
      absl::Milliseconds(member_.replica().watch_hub().counters().write_delay_ms.load());
  {
    const std::lock_guard lock(mutex_);
    latency += recent_.Add(std::move(totals));
    const absl::Duration sync = recent_.Get().wal_sync;
    const bool is_faster = fastest_sync_ == absl::ZeroDuration() || sync < fastest_sync_;
    if (sync > absl::ZeroDuration() && is_faster) fastest_sync_ = sync;
  }
  const int slowdown = pace_.Next(latency);
  member_.storage().set_compaction_slowdown(IsCompactionUrgent() ? 1 : slowdown);
  ReportStalls(timings());
}

void LatencyMonitor::ReportStalls(const Timings& timings) {
  member_.service().SetApplyBlocked(timings.apply_is_blocked ? timings.apply_stall
                                                             : absl::ZeroDuration());
  const bool flush_hangs = timings.flush_stall >= kFlushHangsAfter;
  if (std::exchange(flush_hangs_, flush_hangs) == flush_hangs) return;
  flush_hangs
      ? spdlog::error("a flush of the store has made no progress for {}; check the disk of {}",
                      absl::FormatDuration(kFlushHangsAfter), common_.options.data_dir)
      : spdlog::info("the flush of the store makes progress again");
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
  totals.apply_pass = replica.apply_loop().running_pass();
  totals.apply_thread = replica.apply_loop().thread_id();
  totals.store_threads = ReadThreadTimes(store_threads_);
  totals.is_flushing = member_.storage().flush_fence()->is_flushing();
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
