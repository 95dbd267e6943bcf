#include "src/storage/engine/rocks_options.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "rocksdb/file_checksum.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/rate_limiter.h"
#include "rocksdb/slice_transform.h"
#include "rocksdb/table.h"
#include "rocksdb/version.h"
#include "src/raft/check.h"
#include "src/storage/engine/compaction_pace.h"
#include "src/storage/engine/long_key_blocks.h"
#include "src/storage/engine/memtable_order.h"
#include "src/storage/engine/table_cuts.h"
#include "src/storage/transfer_pace.h"
#include "src/storage/wal/crc32c.h"

namespace stele::storage {

namespace {

constexpr double kFilterBitsPerKey = 10;
constexpr double kMemtableFilterRatio = 0.02;  // of the memtable's size
constexpr std::size_t kBlockBytes = 8 << 10;
constexpr double kFlushRateSeconds = 10;  // over which it is averaged
constexpr char kFileChecksumName[] = "FileChecksumCrc32c";

// Holds back only what nobody waits for: compactions, until writes are held up because of them
// (RocksDB then asks with a higher priority). A flush makes room for the writes behind it.
//
// RocksDB's own limiter waits until a time of the wall clock: one that is set back by an hour holds
// compactions back for an hour, and then the writes.
class CompactionLimiter : public rocksdb::RateLimiter {
 public:
  explicit CompactionLimiter(const RocksEngineOptions& options)
      : bytes_per_second_(options.compaction_bytes_per_second),
        slowdown_(options.compaction_slowdown),
        pace_(static_cast<std::uint64_t>(bytes_per_second_), Now()) {}

  using RateLimiter::Request;
  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* /*statistics*/) override {
    absl::Duration wait;
    {
      const std::lock_guard lock(mutex_);
      const absl::Duration now = Now();
      flush_rate_ *= std::exp(absl::ToDoubleSeconds(asked_at_ - now) / kFlushRateSeconds);
      asked_at_ = now;
      if (priority != rocksdb::Env::IO_LOW) {
        flush_rate_ += static_cast<double>(bytes) / kFlushRateSeconds;
        return;
      }
      const std::int64_t rate =
          CompactionRate(bytes_per_second_, slowdown_(), static_cast<std::int64_t>(flush_rate_));
      wait = pace_.Wait(now);
      pace_.OnTaken(static_cast<std::uint64_t>(bytes * bytes_per_second_ / rate));
    }
    std::this_thread::sleep_for(absl::ToChronoNanoseconds(wait));
  }
  // Nobody asks for another rate, nor for what has gone through.
  void SetBytesPerSecond(std::int64_t /*rate*/) override {}
  std::int64_t GetBytesPerSecond() const override { return bytes_per_second_; }
  std::int64_t GetSingleBurstBytes() const override { return bytes_per_second_ / 10; }
  std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority /*priority*/) const override {
    return 0;
  }
  std::int64_t GetTotalRequests(rocksdb::Env::IOPriority /*priority*/) const override { return 0; }

 private:
  static absl::Duration Now() {
    return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
  }

  const std::int64_t bytes_per_second_;
  const std::function<int()> slowdown_;
  std::mutex mutex_;  // guards what follows
  TransferPace pace_;
  double flush_rate_ = 0;  // bytes a second, as of `asked_at_`
  absl::Duration asked_at_;
};

// RocksDB's own checksum of a file, under its names. Debian's build computes that without the
// processor's CRC instructions.
class TableChecksum final : public rocksdb::FileChecksumGenerator {
 public:
  void Update(const char* data, std::size_t size) override {
    crc_ = wal::ExtendCrc32c(crc_, {data, size});
  }
  void Finalize() override {}
  std::string GetChecksum() const override {
    std::string big_endian;
    for (const unsigned shift : {24U, 16U, 8U, 0U}) big_endian += static_cast<char>(crc_ >> shift);
    return big_endian;
  }
  const char* Name() const override { return kFileChecksumName; }

 private:
  std::uint32_t crc_ = 0;
};

class TableChecksumFactory final : public rocksdb::FileChecksumGenFactory {
 public:
  std::unique_ptr<rocksdb::FileChecksumGenerator> CreateFileChecksumGenerator(
      const rocksdb::FileChecksumGenContext& context) override {
    const std::string& name = context.requested_checksum_func_name;
    return name.empty() || name == kFileChecksumName ? std::make_unique<TableChecksum>() : nullptr;
  }
  const char* Name() const override { return "FileChecksumGenCrc32cFactory"; }
};

}  // namespace

std::size_t MovableFileBytes(const RocksEngineOptions& options) {
  return 2 * options.table_file_bytes;
}

const char* FamilyName(Family family) {
  switch (family) {
    case Family::kKey:
      return "key";
    case Family::kHistory:
      return "history";
    case Family::kRev:
      return "rev";
    case Family::kMeta:
      return "default";  // RocksDB insists on a family of this name
  }
  STELE_CHECK(false);
}

rocksdb::DBOptions MakeDbOptions(const RocksEngineOptions& options) {
  rocksdb::DBOptions db;
  db.create_if_missing = true;
  db.create_missing_column_families = true;
  // All families reach the disk together or not at all: what makes a batch atomic without a log.
  db.atomic_flush = true;
  // A close keeps its promise of being no more than a crash; whoever wants more calls Flush.
  db.avoid_flush_during_shutdown = true;
  db.paranoid_checks = true;
  // When a snapshot is released, RocksDB rewrites each new file that overlaps no older one, only to
  // zero its sequence numbers. That is every file of changes. With levelled compaction in 7.8, this
  // option only turns that off. Later versions give it more effects, and have the delay below.
  db.allow_ingest_behind = ROCKSDB_MAJOR == 7 && ROCKSDB_MINOR == 8;
  db.file_checksum_gen_factory = std::make_shared<TableChecksumFactory>();
  db.max_background_jobs = std::max(2, options.background_threads_max);
  db.max_subcompactions = 1;
  // Every checkpoint copies the MANIFEST. Below the 4 MiB that RocksDB reserves for it, appending
  // needs no more space.
  db.max_manifest_file_size = std::uint64_t{3} << 20;
  db.bytes_per_sync = std::uint64_t{1} << 20;
  db.strict_bytes_per_sync = true;
  db.max_open_files = options.open_files_max;
  db.db_write_buffer_size = options.memtable_bytes;
  db.rate_limiter = std::make_shared<CompactionLimiter>(options);
  db.allow_mmap_reads = false;
  db.allow_mmap_writes = false;
  db.info_log_level = rocksdb::InfoLogLevel::WARN_LEVEL;
  db.keep_log_file_num = 2;
  db.max_log_file_size = std::size_t{1} << 20;
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  return db;
}

rocksdb::ColumnFamilyOptions MakeFamilyOptions(const RocksEngineOptions& options, Family family,
                                               const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::ColumnFamilyOptions result;
  result.write_buffer_size = options.memtable_bytes;
  result.memtable_factory = BytewiseSkipLists();
  result.max_write_buffer_number = options.memtables_max;
  result.target_file_size_base = options.table_file_bytes;
  // A compaction holds its inputs and its outputs on the disk until it ends.
  result.max_compaction_bytes = 8 * options.table_file_bytes;
  EnableTableCuts(/*after_tombstones=*/family == Family::kRev, &result);
  result.force_consistency_checks = true;
  result.level_compaction_dynamic_level_bytes = true;
  // Flushes are merged with the whole first level. Beside large values they have few keys, and
  // would rewrite millions of others. New files of changes leave a small level without a rewrite.
  result.max_bytes_for_level_base = options.table_file_bytes / 4;
  result.compression = options.compress ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;

  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.block_size = kBlockBytes;
  if (family != Family::kRev) table.flush_block_policy_factory = LongKeyBlocks();
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  if (family == Family::kKey || family == Family::kHistory) {
    // The filter or index of a whole file of user keys can take megabytes, and a cache miss would
    // read all of it.
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.partition_filters = true;
    // An insert then searches from the place of the last one. The keys of a transaction are often
    // neighbours. With this hint, DeleteRange corrupts the memtable in RocksDB before 9.2: never
    // call it.
    result.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(0));
  }
  // Each compaction rewrites what overlaps. Few reads look at the history, and files of changes
  // overlap only while old versions are being removed.
  if (family == Family::kHistory || family == Family::kRev) {
    result.level0_file_num_compaction_trigger = 8;
  }
  if (family == Family::kRev) {
    // Tombstones are cut into parts that leave out the files in which nothing is removed.
    result.max_compaction_bytes = MovableFileBytes(options);
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 806
    result.bottommost_file_compaction_delay = 30 * 24 * 3600;
#endif
  }
  if (family == Family::kKey) {
    // Every put asks for the key's previous version, and often it is not in the place asked.
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
    result.memtable_whole_key_filtering = true;
    result.memtable_prefix_bloom_size_ratio = kMemtableFilterRatio;
  }
  result.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return result;
}

}  // namespace stele::storage
