#include "src/server/monitoring/recent_timings.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <utility>
#include <vector>

namespace stele::server {
namespace {

constexpr std::size_t kRecentSeconds = 10;
constexpr std::size_t kRecentPings = 2;

// Apply counts as blocked after the longer of these. A change of members or settings, and a flush,
// take several syncs in a row.
constexpr absl::Duration kBlockedAfter = absl::Seconds(2);
constexpr int kBlockedAfterSyncs = 20;
constexpr absl::Duration kBlockedAfterMax = absl::Seconds(10);
// Threads that run for less in a second have only woken up, for example to refresh statistics.
constexpr absl::Duration kWorkMin = absl::Milliseconds(2);

// Infinite if the kernel does not tell, so that the thread is taken to work.
absl::Duration RanSince(const std::map<int, ThreadTime>& before,
                        const std::map<int, ThreadTime>& now, int thread) {
  if (!before.contains(thread) || !now.contains(thread)) return absl::InfiniteDuration();
  return now.at(thread).running - before.at(thread).running;
}

std::optional<double> MeanSince(const HistogramReading& before, const HistogramReading& now) {
  const std::uint64_t count = std::reduce(now.counts.begin(), now.counts.end()) -
                              std::reduce(before.counts.begin(), before.counts.end());
  if (count == 0) return std::nullopt;
  return (now.sum - before.sum) / static_cast<double>(count);
}

// The lower bound of the highest bucket that has grown.
absl::Duration LongestSince(const HistogramReading& before, const HistogramReading& now) {
  absl::Duration longest;
  for (std::size_t i = 1; i < before.counts.size(); ++i) {
    if (now.counts[i] > before.counts[i]) longest = absl::Seconds(now.bounds[i - 1]);
  }
  return longest;
}

double LowerMedian(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values.empty() ? 0 : values[(values.size() - 1) / 2];
}

}  // namespace

absl::Duration RecentTimings::Add(TimingTotals totals) {
  const TimingTotals before = std::exchange(totals_, std::move(totals));
  if (seconds_.size() == kRecentSeconds) seconds_.pop_front();
  Second& second = seconds_.emplace_back();
  if (const std::optional<double> sync = MeanSince(before.wal_syncs, totals_.wal_syncs)) {
    second.wal_sync_seconds = *sync + MeanSince(before.wal_writes, totals_.wal_writes).value_or(0);
  }
  const auto share = [elapsed = totals_.at - before.at](absl::Duration time) {
    return std::min(absl::FDivDuration(time, elapsed), 1.0);
  };
  for (const auto& [id, time] : totals_.threads) {
    const auto earlier = before.threads.find(id);
    if (earlier == before.threads.end()) continue;
    second.cpu_wait = std::max(second.cpu_wait, share(time.waiting - earlier->second.waiting));
    second.cpu_use = std::max(second.cpu_use, share(time.running - earlier->second.running));
  }
  second.longest_sync = LongestSince(before.wal_syncs, totals_.wal_syncs);
  AddStalls(before);
  AddRoundTrips(before);
  return LongestSince(before.wal_writes, totals_.wal_writes) + second.longest_sync +
         LongestSince(before.applies, totals_.applies);
}

void RecentTimings::AddStalls(const TimingTotals& before) {
  const auto count = [](bool goes_on, absl::Duration* time) {
    *time = goes_on ? *time + absl::Seconds(1) : absl::ZeroDuration();
  };
  absl::Duration store_ran =
      totals_.store_threads.empty() ? absl::InfiniteDuration() : absl::ZeroDuration();
  for (const auto& [id, time] : totals_.store_threads) {
    store_ran += RanSince(before.store_threads, totals_.store_threads, id);
  }
  const absl::Duration apply_ran = RanSince(before.threads, totals_.threads, totals_.apply_thread);
  const bool is_same_pass = before.apply_pass != 0 && before.apply_pass == totals_.apply_pass;
  const bool is_stalled = totals_.applied_index == before.applied_index &&
                          (before.applied_index < before.commit_index || is_same_pass);
  count(is_stalled, &apply_stall_);
  // Apply waits for the store's threads when the memtables are full.
  count(is_stalled && apply_ran + store_ran < kWorkMin, &apply_idle_);
  count(totals_.is_flushing && store_ran == absl::ZeroDuration(), &flush_stall_);
}

void RecentTimings::AddRoundTrips(const TimingTotals& before) {
  std::erase_if(pings_,
                [this](const auto& peer) { return !totals_.round_trips.contains(peer.first); });
  for (const auto& [peer, reading] : totals_.round_trips) {
    const auto earlier = before.round_trips.find(peer);
    if (earlier == before.round_trips.end()) continue;
    std::deque<double>& pings = pings_[peer];
    if (const std::optional<double> ping = MeanSince(earlier->second, reading)) {
      pings.push_back(*ping);
    }
    if (pings.size() > kRecentPings) pings.pop_front();
  }
}

Timings RecentTimings::Get() const {
  std::vector<double> syncs;
  std::vector<double> waits;
  std::vector<double> uses;
  absl::Duration blocked_after = kBlockedAfter;
  for (const Second& second : seconds_) {
    blocked_after = std::max(blocked_after, kBlockedAfterSyncs * second.longest_sync);
    if (second.wal_sync_seconds) syncs.push_back(*second.wal_sync_seconds);
    waits.push_back(second.cpu_wait);
    uses.push_back(second.cpu_use);
  }
  Timings timings{absl::Seconds(LowerMedian(syncs)), LowerMedian(waits), LowerMedian(uses), {}};
  timings.apply_stall = apply_stall_;
  timings.apply_is_blocked = apply_idle_ >= std::min(blocked_after, kBlockedAfterMax);
  timings.flush_stall = flush_stall_;
  for (const auto& [peer, pings] : pings_) {
    if (pings.size() < kRecentPings) continue;
    timings.round_trips[peer] = absl::Seconds(std::ranges::min(pings));
  }
  return timings;
}

}  // namespace stele::server
