// What each room counts. A struct belongs to its room's thread, unless it says otherwise.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <string>

#include "src/server/metrics/meter.h"
#include "src/server/metrics/request_meters.h"

namespace stele::server {

// Times a job of which one runs at a time. Any thread may read it.
class JobTimer {
 public:
  void Begin(absl::Duration now) { began_ns_ = absl::ToInt64Nanoseconds(now); }
  void End(absl::Duration now) {
    last_ns_ = absl::ToInt64Nanoseconds(now) - began_ns_.exchange(kIdle);
  }

  // The age of the running job; zero if there is none.
  absl::Duration Pending(absl::Duration now) const {
    return std::max(absl::ZeroDuration(), now - absl::Nanoseconds(began_ns_.load()));
  }
  // How long the last job took, or the running one if that is longer.
  absl::Duration Latest(absl::Duration now) const {
    return std::max(Pending(now), absl::Nanoseconds(last_ns_.load()));
  }

 private:
  static constexpr std::int64_t kIdle = INT64_MAX;

  std::atomic<std::int64_t> began_ns_ = kIdle;
  std::atomic<std::int64_t> last_ns_ = 0;
};

struct RaftMeters {
  Histogram write_seconds{kDiskSeconds};
  Histogram sync_seconds{kDiskSeconds};
  Counter log_bytes;
  Histogram inputs_per_pass{kBatchSizes};
  Histogram entries_per_sync{kBatchSizes};
  Counter late_ticks;  // of a leader, by more than a heartbeat
  JobTimer wal_job;
  std::atomic<std::uint64_t> unsynced_bytes{0};
  Counter slow_disk_handovers;
};

struct ApplyMeters {
  Histogram apply_seconds{kDiskSeconds};  // of one batch, from its first entry to the engine
  Histogram entries_per_batch{kBatchSizes};
  Counter puts;
  Counter put_bytes;
  Counter deletes;
  Counter ranges;  // in transactions that write
  Counter txns;
  Counter leases_granted;
  Counter leases_revoked;
  Counter leases_expired;
  Histogram ttl_seconds{kTtlSeconds};
  Counter slow_batches;
  Histogram compaction_step_milliseconds{kCompactionPauseMilliseconds};
  Histogram compaction_milliseconds{kCompactionMilliseconds};
  std::atomic<std::int64_t> compacted_at_unix_seconds{0};
  std::atomic<bool> compacting{false};
  std::atomic<bool> installing{false};
};

// The MemberPromote requests that this member concluded as the leader; a copy.
struct PromotionCounts {
  std::uint64_t succeeded = 0;
  std::map<std::string, std::uint64_t> failed;  // by the text of the error
};

// Of the handlers: any thread.
struct ApiMeters {
  Counter ranges;
  Counter read_only_txns;
  ReadMeters reads;
  Counter defragments_begun;
  Counter defragments_ended;
  Histogram defragment_seconds{kDefragSeconds};
  Histogram backup_seconds{kSnapshotSeconds};
  Histogram hash_seconds{kHashSeconds};
  Histogram hash_kv_seconds{kHashSeconds};
};

}  // namespace stele::server
