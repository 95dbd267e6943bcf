// The rows of what is kept on disk and how it is checked.
#include "src/server/flags/feature_gates.h"
#include "src/server/flags/flag_table.h"

namespace stele::server {
namespace {

constexpr std::string_view kRocks = "the store is RocksDB, whose batches need no such limit";
constexpr std::string_view kDigests =
    "members compare state digests once per second while there are writes";
constexpr std::string_view kCompaction = "old revisions are removed in small steps between writes";

}  // namespace

FlagGroup StorageFlags() {
  return {
      "Storage",
      {
          Works("quota-backend-bytes", FlagKind::kInt, "0", &Options::quota_backend_bytes,
                "Size in use at which writes are rejected. 0: 2 GiB; negative: no quota."),
          Works("auto-compaction-mode", FlagKind::kText, "periodic", &Options::auto_compaction_mode,
                "Unit of --auto-compaction-retention: 'periodic' or 'revision'."),
          Works("auto-compaction-retention", FlagKind::kText, "0",
                &Options::auto_compaction_retention,
                "How much history is kept: hours, a duration such as 90m, or revisions. 0: all."),
          Works("watch-progress-notify-interval", FlagKind::kDuration, "10m",
                &Options::watch_progress_interval,
                "Interval of progress notifications for idle watches that request them, at least "
                "100ms.")
              .Former("experimental-watch-progress-notify-interval"),
          Works("disk-reserve-bytes", FlagKind::kUint, "67108864", &Options::disk_reserve_bytes,
                "Size of the reserve file that is released when the disk is full, at most 1/8 of "
                "the disk. 0: none."),
          Works("stele-cache-bytes", FlagKind::kUint, "0", &Options::cache_bytes,
                "Memory for the store's caches and memtables, at least 16 MiB. 0: a 32nd of the "
                "machine's memory, between 216 MiB and 2 GiB, and at most a quarter of the "
                "member's memory."),
          Works("backup-bandwidth", FlagKind::kUint, "268435456", &Options::backup_bandwidth,
                "Bytes per second at which a backup is sent to a client. 0: no limit."),
          Works("snapshot-format", FlagKind::kText, "auto", &Options::snapshot_format,
                "The format of snapshots. With auto, `stele` and a follower get Stele's own, and "
                "all other clients get etcd's.")
              .Choices("auto|stele|etcd"),
          Works("scrub-interval", FlagKind::kUint, "86400", &Options::scrub_interval_s,
                "Seconds between scrubs, which verify the checksums of all files. 0: never."),
          Ignored("backend-batch-interval", FlagKind::kDuration, "0s", kRocks),
          Ignored("backend-batch-limit", FlagKind::kInt, "0", kRocks),
          Ignored("backend-bbolt-freelist-type", FlagKind::kText, "map",
                  "the store is RocksDB, which has no freelist")
              .Former("experimental-backend-bbolt-freelist-type")
              .Quiet("array"),
          Ignored("memory-mlock", FlagKind::kBool, "false", "no memory is locked")
              .Former("experimental-memory-mlock"),
          Ignored("bootstrap-defrag-threshold-megabytes", FlagKind::kUint, "0",
                  "RocksDB reclaims space automatically")
              .Former("experimental-bootstrap-defrag-threshold-megabytes"),
          Ignored("compaction-batch-limit", FlagKind::kInt, "1000", kCompaction)
              .Former("experimental-compaction-batch-limit"),
          Ignored("compaction-sleep-interval", FlagKind::kDuration, "10ms", kCompaction)
              .Former("experimental-compaction-sleep-interval"),
      },
  };
}

FlagGroup IntegrityFlags() {
  return {
      "Integrity and features",
      {
          Works("feature-gates", FlagKind::kText, "", &Options::feature_gates,
                "etcd's feature gates: Name=true|false,... A warning explains each gate that has "
                "no effect.")
              .Check(CheckFeatureGates),
          Ignored("experimental-initial-corrupt-check", FlagKind::kBool, "false", kDigests),
          Ignored("corrupt-check-time", FlagKind::kDuration, "0s", kDigests)
              .Former("experimental-corrupt-check-time"),
          Ignored("compact-hash-check-time", FlagKind::kDuration, "1m", kDigests)
              .Former("experimental-compact-hash-check-time"),
          Ignored("experimental-compact-hash-check-enabled", FlagKind::kBool, "false", kDigests),
          Ignored("downgrade-check-time", FlagKind::kDuration, "5s", "going back needs no check")
              .Former("experimental-downgrade-check-time"),
          Works("experimental-enable-lease-checkpoint", FlagKind::kBool, "false",
                &Options::lease_checkpoint,
                "Keep the remaining TTL of long leases across elections and restarts, as the "
                "feature gate LeaseCheckpoint does."),
          Works("experimental-enable-lease-checkpoint-persist", FlagKind::kBool, "false",
                &Options::lease_checkpoint_persist,
                "The same, because checkpoints are always stored."),
          Ignored("experimental-stop-grpc-service-on-defrag", FlagKind::kBool, "false",
                  "defragmentation does not block requests"),
          Ignored("experimental-txn-mode-write-with-shared-buffer", FlagKind::kBool, "true",
                  "the store has no such buffer"),
      },
  };
}

FlagGroup UnsafeFlags() {
  return {
      "Unsafe",
      {
          Works("force-new-cluster", FlagKind::kBool, "false", &Options::force_new_cluster,
                "Create a single-member cluster from this member's data after the quorum is "
                "permanently lost. Acts once, until the member has been started without it."),
          Ignored("unsafe-no-fsync", FlagKind::kBool, "false",
                  "every acknowledged write is still synced"),
      },
  };
}

}  // namespace stele::server
