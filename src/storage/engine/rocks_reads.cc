#include "src/storage/engine/rocks_reads.h"

#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rocksdb/perf_context.h"
#include "rocksdb/perf_level.h"
#include "src/storage/engine/read_ahead.h"
#include "src/storage/file_system.h"

// Since RocksDB 8, cache.h only declares the class Cache.
#if __has_include("rocksdb/advanced_cache.h")
#include "rocksdb/advanced_cache.h"
#endif

namespace stele::storage {
namespace {

std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// A sector that the disk cannot read: what lay there is lost, as behind a wrong checksum. RocksDB
// tells it from other failures in its text alone, which has the form "While pread offset 4096 len
// 512: PATH: Input/output error". A write that fails says nothing of what is there.
bool IsUnreadable(const rocksdb::Status& status) {
  if (!status.IsIOError() || status.getState() == nullptr) return false;
  const absl::string_view text = status.getState();
  const absl::string_view action = text.substr(0, text.find(": "));
  return absl::StrContains(action, "read") &&
         absl::EndsWith(text, std::generic_category().message(EIO));
}

class RocksIterator : public Iterator {
 public:
  // `counts_removed`: removed_passed is wanted. RocksDB's counters belong to the thread and cost a
  // tenth of a scan, so they run for as long as there is an iterator that asks for them.
  // `removed_max`: see NewBriefIterator; 0 for no limit.
  RocksIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle,
                const rocksdb::Snapshot* snapshot, std::string_view upper_bound,
                bool counts_removed, std::uint64_t removed_max, DamageListener damaged,
                rocksdb::ReadOptions options = {})
      : damaged_(std::move(damaged)),
        upper_bound_(upper_bound),
        upper_slice_(upper_bound_),
        counts_removed_(counts_removed),
        removed_max_(removed_max) {
    rocksdb::SetPerfLevel(counts_removed_ ? rocksdb::PerfLevel::kEnableCount
                                          : rocksdb::PerfLevel::kDisable);
    options.snapshot = snapshot;
    options.verify_checksums = true;
    // There are none. While RocksDB looks for them, it takes a file that it cannot read for the end
    // of its level (until 8.7), and says nothing.
    options.ignore_range_deletions = true;
    options.max_skippable_internal_keys = removed_max_;  // of one move
    if (!upper_bound_.empty()) options.iterate_upper_bound = &upper_slice_;
    iterator_.reset(db->NewIterator(options, handle));
  }

  ~RocksIterator() override {
    if (counts_removed_) rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  }
  RocksIterator(const RocksIterator&) = delete;
  RocksIterator& operator=(const RocksIterator&) = delete;

  bool Valid() const override { return !gave_up() && iterator_->Valid(); }
  void Seek(std::string_view target) override {
    Count([&] { iterator_->Seek(ToSlice(target)); });
  }
  void SeekForPrev(std::string_view target) override { iterator_->SeekForPrev(ToSlice(target)); }
  void Next() override {
    Count([&] { iterator_->Next(); });
  }
  void Prev() override { iterator_->Prev(); }
  std::string_view key() const override { return ToView(iterator_->key()); }
  std::string_view value() const override { return ToView(iterator_->value()); }
  std::uint64_t removed_passed() const override { return removed_passed_; }
  absl::Status status() const override {
    if (gave_up()) return absl::OutOfRangeError("too many removed records");
    return ReadStatus(iterator_->status(), "iterate", damaged_);
  }

 private:
  bool gave_up() const { return removed_max_ != 0 && removed_passed_ > removed_max_; }

  template <class Move>
  void Count(const Move& move) {
    if (!counts_removed_) return move();
    const std::uint64_t before = *passed_by_thread_;
    move();
    removed_passed_ += *passed_by_thread_ - before;
  }

  const DamageListener damaged_;
  const std::string upper_bound_;
  const rocksdb::Slice upper_slice_;  // RocksDB keeps the pointer
  const bool counts_removed_;
  const std::uint64_t removed_max_;
  // An iterator stays on its thread. Asking for the thread's counters costs as much as a short
  // step.
  const std::uint64_t* const passed_by_thread_ =
      &rocksdb::get_perf_context()->internal_delete_skipped_count;
  std::uint64_t removed_passed_ = 0;
  std::unique_ptr<rocksdb::Iterator> iterator_;
};

// A value from a table file pins its block in the cache, and nothing else of the database.
struct PinnedValues {
  PinnedValues(std::shared_ptr<rocksdb::Cache> blocks, std::size_t count)
      : cache(std::move(blocks)), slices(count) {}

  const std::shared_ptr<rocksdb::Cache> cache;  // outlives the slices
  std::vector<rocksdb::PinnableSlice> slices;
};

class RocksSnapshot : public EngineSnapshot {
 public:
  RocksSnapshot(rocksdb::DB* db, const Handles& handles,
                const std::shared_ptr<rocksdb::Cache>* cache, DamageListener damaged)
      : db_(db),
        handles_(handles),
        cache_(*cache),
        damaged_(std::move(damaged)),
        snapshot_(db->GetSnapshot()) {}
  ~RocksSnapshot() override { db_->ReleaseSnapshot(snapshot_); }
  RocksSnapshot(const RocksSnapshot&) = delete;
  RocksSnapshot& operator=(const RocksSnapshot&) = delete;

  absl::StatusOr<std::optional<std::string>> Get(Family family,
                                                 std::string_view key) const override {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_;
    std::string value;
    const rocksdb::Status status = db_->Get(options, handles_[Slot(family)], ToSlice(key), &value);
    if (status.IsNotFound()) return std::optional<std::string>();
    if (!status.ok()) return ReadStatus(status, "get", damaged_);
    return std::optional<std::string>(std::move(value));
  }

  absl::StatusOr<HeldValues> GetMany(Family family,
                                     std::span<const std::string> keys) const override {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_;
    options.ignore_range_deletions = true;  // there are none
    const std::vector<rocksdb::Slice> slices(keys.begin(), keys.end());
    std::vector<rocksdb::Status> statuses(keys.size());
    const auto pinned = std::make_shared<PinnedValues>(cache_, keys.size());
    db_->MultiGet(options, handles_[Slot(family)], keys.size(), slices.data(),
                  pinned->slices.data(), statuses.data(), /*sorted_input=*/true);
    HeldValues held{.values = {}, .owner = pinned};
    held.values.resize(keys.size());
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (statuses[i].IsNotFound()) continue;
      if (!statuses[i].ok()) return ReadStatus(statuses[i], "get", damaged_);
      held.values[i] = ToView(pinned->slices[i]);
    }
    held.may_keep = cache_->GetPinnedUsage() < cache_->GetCapacity() / 2;
    return held;
  }

  std::unique_ptr<Iterator> NewIterator(Family family,
                                        std::string_view upper_bound) const override {
    return std::make_unique<RocksIterator>(db_, handles_[Slot(family)], snapshot_, upper_bound,
                                           family == Family::kKey, /*removed_max=*/0, damaged_);
  }

  std::unique_ptr<Iterator> NewScan(Family family, std::string_view upper_bound) const override {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    options.readahead_size = kScanReadBytes;
    return std::make_unique<RocksIterator>(db_, handles_[Slot(family)], snapshot_, upper_bound,
                                           /*counts_removed=*/false, /*removed_max=*/0, damaged_,
                                           options);
  }

  std::unique_ptr<Iterator> NewBriefIterator(Family family, std::string_view upper_bound,
                                             std::uint64_t removed_max) const override {
    return std::make_unique<RocksIterator>(db_, handles_[Slot(family)], snapshot_, upper_bound,
                                           /*counts_removed=*/true, removed_max, damaged_);
  }

 private:
  rocksdb::DB* const db_;
  const Handles handles_;
  const std::shared_ptr<rocksdb::Cache>& cache_;  // the engine's
  const DamageListener damaged_;
  const rocksdb::Snapshot* const snapshot_;
};

}  // namespace

absl::Status ToStatus(const rocksdb::Status& status, const std::string& what) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = absl::StrCat("rocksdb: ", what, ": ", status.ToString());
  if (status.IsCorruption()) return absl::DataLossError(text);
  if (IsUnreadable(status)) {
    absl::Status unreadable = absl::DataLossError(text);
    const std::vector<std::string> parts = absl::StrSplit(status.getState(), ": ");
    if (parts.size() >= 3) unreadable.SetPayload(kUnreadableFile, absl::Cord(parts[1]));
    return unreadable;
  }
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(text);
  if (status.IsIncomplete()) return absl::OutOfRangeError(text);
  return absl::InternalError(text);
}

absl::Status ReadStatus(const rocksdb::Status& status, const char* what,
                        const DamageListener& damaged) {
  if (status.ok()) return absl::OkStatus();
  absl::Status result = ToStatus(status, what);
  if (absl::IsDataLoss(result) && *damaged) (*damaged)(result);
  return result;
}

std::shared_ptr<const EngineSnapshot> NewRocksSnapshot(rocksdb::DB* db, const Handles& handles,
                                                       const std::shared_ptr<rocksdb::Cache>* cache,
                                                       const DamageListener& damaged) {
  return std::make_shared<const RocksSnapshot>(db, handles, cache, damaged);
}

}  // namespace stele::storage
