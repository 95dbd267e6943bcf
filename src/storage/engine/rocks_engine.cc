#include "src/storage/engine/rocks_engine.h"

#include <algorithm>
#include <cstdarg>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rocksdb/db.h"
#include "rocksdb/listener.h"
#include "rocksdb/utilities/checkpoint.h"
#include "rocksdb/write_batch.h"
#include "src/raft/check.h"
#include "src/storage/engine/flush_fence.h"
#include "src/storage/engine/manifest_guard.h"
#include "src/storage/engine/rocks_reads.h"
#include "src/storage/engine/space_reclaimer.h"
#include "src/storage/engine/table_files.h"
#include "src/storage/engine/table_sizes.h"
#include "src/storage/file_system.h"

// Since RocksDB 8, cache.h only declares the class Cache.
#if __has_include("rocksdb/advanced_cache.h")
#include "rocksdb/advanced_cache.h"
#endif

namespace stele::storage {

namespace {

constexpr Family kAllFamilies[kFamilies] = {Family::kKey, Family::kHistory, Family::kRev,
                                            Family::kMeta};

class RocksBatch : public WriteBatch {
 public:
  explicit RocksBatch(const Handles& handles) : handles_(handles) {}

  void Put(Family family, std::string_view key, std::string_view value) override {
    if (key.size() > kShortKeyBytes) OverlapOthers(family);
    Keep(batch_.Put(handles_[Slot(family)], ToSlice(key), ToSlice(value)));
  }
  void Delete(Family family, std::string_view key) override {
    if (key.size() > kShortKeyBytes) OverlapOthers(family);
    Keep(batch_.Delete(handles_[Slot(family)], ToSlice(key)));
  }
  std::size_t ByteSize() const override { return batch_.GetDataSize(); }
  void Clear() override {
    if (ByteSize() > kKeptBytesMax) {
      batch_ = rocksdb::WriteBatch();
    } else {
      batch_.Clear();
    }
  }

  rocksdb::WriteBatch* batch() { return &batch_; }

 private:
  // The store uses one batch all its life, and RocksDB's Clear keeps the buffer. That saves usual
  // passes an allocation; the buffer of a delete of millions of keys must go.
  static constexpr std::size_t kKeptBytesMax = std::size_t{16} << 20U;

  // RocksDB keeps the first and last key of each file in memory, and never merges small files that
  // do not overlap. With a tombstone of the empty key, which no family uses, they all do.
  void OverlapOthers(Family family) { Keep(batch_.Delete(handles_[Slot(family)], "")); }

  // Without a size limit, building a batch cannot fail.
  static void Keep(const rocksdb::Status& status) { STELE_CHECK(status.ok()); }

  const Handles handles_;
  rocksdb::WriteBatch batch_;
};

// What RocksDB has noted of a whole file: big-endian, and none of a file of another version.
std::optional<std::uint32_t> FileChecksum(const rocksdb::LiveFileMetaData& file) {
  if (file.file_checksum_func_name != "FileChecksumCrc32c" || file.file_checksum.size() != 4) {
    return std::nullopt;
  }
  std::uint32_t crc32c = 0;
  for (const char byte : file.file_checksum) {
    crc32c = crc32c << 8U | static_cast<unsigned char>(byte);
  }
  return crc32c;
}

class RocksEngine : public Engine {
 public:
  RocksEngine(std::unique_ptr<rocksdb::DB> db, const Handles& handles,
              std::shared_ptr<rocksdb::Cache> cache, std::shared_ptr<TableSizes> sizes,
              const RocksEngineOptions& options)
      : db_(std::move(db)),
        handles_(handles),
        cache_(std::move(cache)),
        sizes_(std::move(sizes)),
        cache_bytes_(options.block_cache_bytes),
        room_beside_reclaiming_(options.room_beside_reclaiming),
        slow_writes_from_bytes_(options.slow_writes_from_bytes),
        lacks_room_(options.compaction_lacks_room),
        damaged_(
            std::make_shared<const std::function<void(const absl::Status&)>>(options.damaged)) {}
  ~RocksEngine() override {
    for (rocksdb::ColumnFamilyHandle* handle : handles_) {
      STELE_CHECK(db_->DestroyColumnFamilyHandle(handle).ok());
    }
  }
  RocksEngine(const RocksEngine&) = delete;
  RocksEngine& operator=(const RocksEngine&) = delete;

  std::unique_ptr<WriteBatch> NewBatch() override { return std::make_unique<RocksBatch>(handles_); }

  absl::Status Write(WriteBatch* batch) override {
    auto* rocks_batch = dynamic_cast<RocksBatch*>(batch);
    STELE_CHECK(rocks_batch != nullptr);
    if (is_reclaiming_.load(std::memory_order_relaxed)) YieldToReclaiming(batch->ByteSize());
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    return ToStatus(db_->Write(options, rocks_batch->batch()), "write");
  }

  std::shared_ptr<const EngineSnapshot> Snapshot() override {
    return NewRocksSnapshot(db_.get(), handles_, &cache_, damaged_);
  }

  // Since RocksDB 7.10, DBImpl::AtomicFlushMemTables takes the memtable IDs that it waits for from
  // an unordered map, so a family can get another family's ID. If an earlier flush is under way and
  // only some families have newer data, the call then returns with that earlier flush. So this
  // polls until the writes before the call are durable, however many flushes follow. Asking again
  // once a second reports a failure meanwhile.
  absl::Status Flush() override {
    constexpr bool kMayReturnEarly = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR > 708;
    const rocksdb::SequenceNumber written = db_->GetLatestSequenceNumber();
    absl::Status status = FlushFamilies(/*wait=*/true);
    for (int polls = 1; kMayReturnEarly && status.ok() && IsFlushing() && !HasFileFrom(written);
         ++polls) {
      absl::SleepFor(absl::Milliseconds(10));
      if (polls % 100 == 0) status = FlushFamilies(/*wait=*/true);
    }
    return status;
  }

  absl::Status StartFlush() override { return FlushFamilies(/*wait=*/false); }

  bool IsFlushing() override {
    return std::ranges::any_of(handles_, [this](rocksdb::ColumnFamilyHandle* handle) {
      return Property(db_.get(), handle, rocksdb::DB::Properties::kNumImmutableMemTable) > 0;
    });
  }

  absl::Status Checkpoint(const std::string& dir) override {
    absl::Status flushed = Flush();
    return flushed.ok() ? CheckpointFlushed(dir) : flushed;
  }

  absl::Status CheckpointFlushed(const std::string& dir) override {
    rocksdb::Checkpoint* checkpoint = nullptr;
    rocksdb::Status status = rocksdb::Checkpoint::Create(db_.get(), &checkpoint);
    const std::unique_ptr<rocksdb::Checkpoint> owned(checkpoint);
    if (status.ok()) status = checkpoint->CreateCheckpoint(dir, /*log_size_for_flush=*/UINT64_MAX);
    return ToStatus(status, "checkpoint");
  }

  // Without a log of its own, RocksDB's "persisted tier" is the table files of the current version
  // and no memtable, and a version becomes current only once the manifest that names its files is
  // synced. All families enter a version together (atomic_flush), so the newest flushed record of
  // kMeta speaks for the other families too. docs/internals/store.md has the argument in full.
  absl::StatusOr<std::optional<std::string>> DurableMeta(std::string_view key) override {
    rocksdb::ReadOptions options;
    options.read_tier = rocksdb::kPersistedTier;
    std::string value;
    const rocksdb::Status status =
        db_->Get(options, handles_[Slot(Family::kMeta)], ToSlice(key), &value);
    if (status.IsNotFound()) return std::optional<std::string>();
    if (!status.ok()) return ToStatus(status, "get durable");
    return std::optional<std::string>(std::move(value));
  }

  EngineStats Stats() override {
    EngineStats stats;
    for (rocksdb::ColumnFamilyHandle* handle : handles_) {
      const std::uint64_t all =
          Property(db_.get(), handle, rocksdb::DB::Properties::kTotalSstFilesSize);
      const std::uint64_t current =
          Property(db_.get(), handle, rocksdb::DB::Properties::kLiveSstFilesSize);
      stats.bytes_on_disk += all;
      stats.obsolete_bytes += all - std::min(all, current);
      stats.memtable_bytes +=
          Property(db_.get(), handle, rocksdb::DB::Properties::kSizeAllMemTables);
    }
    rocksdb::ColumnFamilyHandle* const changes = handles_[Slot(Family::kRev)];
    stats.change_bytes = sizes_->RawBytes(db_.get(), changes) +
                         Property(db_.get(), changes, rocksdb::DB::Properties::kSizeAllMemTables);
    stats.keys_estimate = Property(db_.get(), handles_[static_cast<std::size_t>(Family::kKey)],
                                   rocksdb::DB::Properties::kEstimateNumKeys);
    return stats;
  }

  void LendCache(std::size_t bytes) override {
    // Resizing locks every shard, so it happens in steps, and not back and forth at one of them.
    const std::size_t step = cache_bytes_ / 32;
    bytes = std::min(bytes, cache_bytes_ / 2);
    if (bytes <= lent_bytes_ && bytes + 2 * step > lent_bytes_) return;
    lent_bytes_ = bytes == 0 ? 0 : bytes + step;
    cache_->SetCapacity(cache_bytes_ - lent_bytes_);
  }

  std::uint64_t BoundaryKeyBytes() override { return sizes_->BoundaryKeyBytes(db_.get()); }

  std::vector<StoredFile> Files() override {
    std::vector<rocksdb::LiveFileMetaData> tables;
    db_->GetLiveFilesMetaData(&tables);
    std::vector<StoredFile> files;
    for (const rocksdb::LiveFileMetaData& table : tables) {
      const std::optional<std::uint32_t> crc32c = FileChecksum(table);
      if (crc32c) files.push_back({table.db_path + table.name, *crc32c});
    }
    return files;
  }

  absl::Status ReclaimSpace(std::atomic<bool>* given_up) override {
    const std::lock_guard one_at_a_time(reclaim_mutex_);
    is_reclaiming_ = true;
    const absl::Cleanup done = [this] { is_reclaiming_ = false; };
    SpaceReclaimer reclaimer(db_.get(), {handles_.begin(), handles_.end()}, room_beside_reclaiming_,
                             lacks_room_);
    // What was just removed is in memory, and its tombstones must be in files to be worked off. A
    // flush that finds the disk full would be the end of this engine.
    if (!reclaimer.AwaitRoomToFlush()) {
      return absl::ResourceExhaustedError("not enough free disk space to defragment");
    }
    absl::Status flushed = Flush();
    if (!flushed.ok()) return flushed;
    const rocksdb::Status status = reclaimer.Run(*given_up);
    if (status.IsBusy()) return absl::AbortedError(status.getState());
    if (!IsNoSpaceForTable(status)) return ToStatus(status, "compact");
    return absl::ResourceExhaustedError(
        "not enough free disk space to defragment all of the store; free some, or delete more keys "
        "and compact");
  }

  void PurgeHistory(std::atomic<bool>* given_up) override {
    const std::lock_guard one_at_a_time(reclaim_mutex_);
    rocksdb::ColumnFamilyHandle* const history = handles_[Slot(Family::kHistory)];
    if (!HasManyTombstones(db_.get(), history)) return;
    SpaceReclaimer reclaimer(db_.get(), {history}, room_beside_reclaiming_, lacks_room_);
    if (reclaimer.AwaitRoomToFlush() && Flush().ok())
      reclaimer.Run(*given_up).PermitUncheckedError();
  }

 private:
  // As RocksDB's own write stall, which knows nothing of the space that tombstones will free.
  void YieldToReclaiming(std::size_t bytes) {
    constexpr double kBytesPerSecond = 8 << 20;
    constexpr std::size_t kBytesPerLook = 64 << 10;
    unpaced_bytes_ += bytes;
    if (unpaced_bytes_ < kBytesPerLook) return;
    const absl::Duration pause =
        absl::Seconds(static_cast<double>(std::exchange(unpaced_bytes_, 0)) / kBytesPerSecond);
    std::uint64_t files = 0;
    db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kTotalSstFilesSize, &files);
    if (files > slow_writes_from_bytes_) absl::SleepFor(std::min(pause, absl::Milliseconds(500)));
  }

  // Flushes are atomic and take effect in order, so a file with this write or a later one proves
  // that all writes up to it are durable. If a compaction erases the proof, the next flush has one.
  bool HasFileFrom(rocksdb::SequenceNumber write) {
    std::vector<rocksdb::LiveFileMetaData> tables;
    db_->GetLiveFilesMetaData(&tables);
    return std::ranges::any_of(tables,
                               [write](const auto& table) { return table.largest_seqno >= write; });
  }

  absl::Status FlushFamilies(bool wait) {
    rocksdb::FlushOptions options;
    options.wait = wait;
    options.allow_write_stall = true;
    const rocksdb::Status status = db_->Flush(options, {handles_.begin(), handles_.end()});
    // Writes wait for flushes that are under way already.
    if (!wait && status.IsTryAgain()) return absl::OkStatus();
    return ToStatus(status, "flush");
  }

  const std::unique_ptr<rocksdb::DB> db_;
  const Handles handles_;
  const std::shared_ptr<rocksdb::Cache> cache_;
  const std::shared_ptr<TableSizes> sizes_;
  std::mutex reclaim_mutex_;
  const std::size_t cache_bytes_;
  std::size_t lent_bytes_ = 0;
  std::size_t unpaced_bytes_ = 0;
  const std::uint64_t room_beside_reclaiming_;
  const std::uint64_t slow_writes_from_bytes_;
  std::atomic<bool> is_reclaiming_ = false;
  const std::function<void()> lacks_room_;
  const DamageListener damaged_;
};

// Follows RocksDB's threads. Tells of failures that no call would notice for as long as nobody
// writes.
class BackgroundListener : public rocksdb::EventListener {
 public:
  explicit BackgroundListener(const RocksEngineOptions& options)
      : room_for_others_(options.room_for_others),
        lacks_room_(options.compaction_lacks_room),
        flush_lacks_room_(options.flush_lacks_room),
        flush_lacks_file_(options.flush_lacks_file),
        failed_(options.background_failed),
        fence_(options.fence) {}
  // A flush that the engine's close cuts short is never completed.
  ~BackgroundListener() override { NoteFlushing(false); }

  // The file is complete, and counts only once the MANIFEST names it. RocksDB holds no lock here.
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) override {
    if (fence_ != nullptr && file.reason == rocksdb::TableFileCreationReason::kFlush) {
      NoteFlushing(false);
      fence_->Await();
      NoteFlushing(true);
    }
  }

  void OnFlushBegin(rocksdb::DB* db, const rocksdb::FlushJobInfo& /*job*/) override {
    NoteFlushing(true);
    WriteAsFlush(db, flush_lacks_room_, flush_lacks_file_);
  }

  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*job*/) override {
    NoteFlushing(false);
  }

  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override {
    if (job.compaction_reason == rocksdb::CompactionReason::kManualCompaction) return;
    WriteAsCompaction(db, room_for_others_);
  }

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    // The engine is being closed.
    if (error->IsShutdownInProgress()) return;
    // Its inputs are still there, and RocksDB tries again every second. As an error of the whole
    // store it would end the next flush, although that has room.
    if (IsNoSpaceForTable(*error) && reason == rocksdb::BackgroundErrorReason::kCompaction) {
      *error = rocksdb::Status::OK();
      if (lacks_room_) lacks_room_();
      return;
    }
    if (failed_) failed_(ToStatus(*error, "background work"));
  }

 private:
  void NoteFlushing(bool is_flushing) {
    if (fence_ != nullptr) fence_->set_is_flushing(is_flushing);
  }

  const std::function<std::uint64_t()> room_for_others_;
  const std::function<void()> lacks_room_;
  const std::function<void()> flush_lacks_room_;
  const std::function<bool()> flush_lacks_file_;
  const std::function<void(const absl::Status&)> failed_;
  FlushFence* const fence_;
};

// RocksDB would write its log beside the files.
class SilentLogger : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char* /*format*/, va_list /*arguments*/) override {}
};

}  // namespace

absl::StatusOr<std::unique_ptr<Engine>> OpenRocksEngine(const std::string& dir,
                                                        const RocksEngineOptions& options) {
  rocksdb::LRUCacheOptions cache_options;
  cache_options.capacity = options.block_cache_bytes;
  cache_options.high_pri_pool_ratio = 0.2;  // indexes and filters outlive a large scan
  // A block that is larger than a shard is never cached. Files of release 0.1.0 have filters of up
  // to 4 MiB, and RocksDB would make 64 shards.
  cache_options.num_shard_bits = 3;
  const std::shared_ptr<rocksdb::Cache> cache = rocksdb::NewLRUCache(cache_options);

  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(kFamilies);
  for (const Family family : kAllFamilies) {
    families.emplace_back(FamilyName(family), MakeFamilyOptions(options, family, cache));
  }
  rocksdb::DBOptions db_options = MakeDbOptions(options);
  db_options.listeners.push_back(std::make_shared<BackgroundListener>(options));
  const auto sizes = std::make_shared<TableSizes>();
  db_options.listeners.push_back(sizes);
  rocksdb::DB* db = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> opened;
  rocksdb::Status status;
  if (options.read_only_env != nullptr) {
    db_options.env = options.read_only_env;
    db_options.info_log = std::make_shared<SilentLogger>();
    status = rocksdb::DB::OpenForReadOnly(db_options, dir, families, &opened, &db);
  } else {
    db_options.env = ManifestGuardEnv();
    status = rocksdb::DB::Open(db_options, dir, families, &opened, &db);
  }
  if (!status.ok()) {
    const absl::Status failure = ToStatus(status, absl::StrCat("open ", dir));
    // A file that another one names is missing, or a name in one is wrong.
    const bool is_damage =
        status.IsPathNotFound() || status.IsNotFound() || status.IsInvalidArgument();
    return is_damage ? absl::DataLossError(failure.message()) : failure;
  }
  STELE_CHECK(opened.size() == kFamilies);
  Handles handles{};
  for (std::size_t i = 0; i < kFamilies; ++i) handles[Slot(kAllFamilies[i])] = opened[i];
  return std::unique_ptr<Engine>(
      new RocksEngine(std::unique_ptr<rocksdb::DB>(db), handles, cache, sizes, options));
}

}  // namespace stele::storage
