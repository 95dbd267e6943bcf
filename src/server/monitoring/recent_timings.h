// What a member's disk, CPU and network have been like lately, from readings of its meters that are
// a second apart. It has no clock and no lock.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "absl/time/time.h"
#include "src/server/metrics/meter.h"

namespace stele::server {

struct ThreadTime {
  absl::Duration running;
  absl::Duration waiting;  // for a CPU
};

// Totals since the member started.
struct TimingTotals {
  absl::Duration at;
  HistogramReading wal_writes;
  HistogramReading wal_syncs;
  HistogramReading applies;
  std::map<int, ThreadTime> threads;                      // by thread ID
  std::map<std::uint64_t, HistogramReading> round_trips;  // by connected peer
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t apply_pass = 0;             // the number of the one that is running; 0 if none is
  int apply_thread = 0;                     // one of `threads`
  std::map<int, ThreadTime> store_threads;  // they flush and compact
  bool is_flushing = false;
};

// The medians of the last ten seconds, so that a single stall does not show.
struct Timings {
  absl::Duration wal_sync;  // with its write; zero if there was none
  // Shares of the time, each of the thread for which it is largest.
  double cpu_wait = 0;
  double cpu_use = 0;
  std::map<std::uint64_t, absl::Duration> round_trips;  // the faster of each peer's last two pings
  absl::Duration apply_stall = {};  // committed entries have waited so long, and none was applied
  // The stall is not explained by work in progress, nor by the time that syncs take lately.
  bool apply_is_blocked = false;
  absl::Duration flush_stall = {};  // a flush has waited so long for the disk
};

class RecentTimings {
 public:
  // Returns about the longest that the WAL and apply took since the last call.
  absl::Duration Add(TimingTotals totals);
  Timings Get() const;

 private:
  struct Second {
    std::optional<double> wal_sync_seconds;
    absl::Duration longest_sync;
    double cpu_wait = 0;
    double cpu_use = 0;
  };

  void AddStalls(const TimingTotals& before);
  void AddRoundTrips(const TimingTotals& before);

  TimingTotals totals_;
  absl::Duration apply_stall_;
  absl::Duration apply_idle_;  // the end of that stall, in which no thread has worked on it
  absl::Duration flush_stall_;
  std::deque<Second> seconds_;
  std::map<std::uint64_t, std::deque<double>> pings_;
};

}  // namespace stele::server
