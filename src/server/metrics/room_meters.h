// What each room counts. A struct belongs to its room's thread, unless it says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>

#include "src/server/metrics/meter.h"

namespace stele::server {

struct RaftMeters {
  Histogram write_seconds{kDiskSeconds};
  Histogram sync_seconds{kDiskSeconds};
  Counter log_bytes;
  Histogram inputs_per_pass{kBatchSizes};
  Histogram entries_per_sync{kBatchSizes};
  Counter late_ticks;  // of a leader, by more than a heartbeat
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
  Counter defragments_begun;
  Counter defragments_ended;
  Histogram defragment_seconds{kDefragSeconds};
  Histogram backup_seconds{kSnapshotSeconds};
  Histogram hash_seconds{kHashSeconds};
  Histogram hash_kv_seconds{kHashSeconds};
};

}  // namespace stele::server
