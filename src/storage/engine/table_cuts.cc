#include "src/storage/engine/table_cuts.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

#include "rocksdb/sst_partitioner.h"
#include "rocksdb/table_properties.h"

namespace stele::storage {
namespace {

std::vector<std::string>& CutsOfThread() {
  thread_local std::vector<std::string> keys;
  return keys;
}

class Cuts final : public rocksdb::SstPartitioner {
 public:
  explicit Cuts(std::vector<std::string> keys) : keys_(std::move(keys)) {}

  const char* Name() const override { return "SteleCuts"; }

  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    return IsCutBetween(*request.prev_user_key, *request.current_user_key) ? rocksdb::kRequired
                                                                           : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice& smallest, const rocksdb::Slice& largest) override {
    return !IsCutBetween(smallest, largest);
  }

 private:
  bool IsCutBetween(const rocksdb::Slice& first, const rocksdb::Slice& second) const {
    const auto next = std::upper_bound(keys_.begin(), keys_.end(), first.ToStringView());
    return next != keys_.end() && *next <= second.ToStringView();
  }

  const std::vector<std::string> keys_;
};

class CutsFactory final : public rocksdb::SstPartitionerFactory {
 public:
  const char* Name() const override { return "SteleCutsFactory"; }

  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& /*context*/) const override {
    std::vector<std::string> keys = CutsOfThread();
    const std::lock_guard lock(mutex_);
    if (!lasting_cut_.empty()) {
      keys.insert(std::ranges::upper_bound(keys, lasting_cut_), lasting_cut_);
    }
    return keys.empty() ? nullptr : std::make_unique<Cuts>(std::move(keys));
  }

  // All compactions cut after the largest key that is given here.
  void CutAfter(const std::string& key) {
    const std::lock_guard lock(mutex_);
    lasting_cut_ = std::max(lasting_cut_, key + '\0');
  }

 private:
  mutable std::mutex mutex_;
  std::string lasting_cut_;
};

// Sees the records of a new file. It adds no property to the file.
class LastTombstone final : public rocksdb::TablePropertiesCollector {
 public:
  explicit LastTombstone(std::shared_ptr<CutsFactory> cuts) : cuts_(std::move(cuts)) {}

  const char* Name() const override { return "SteleLastTombstone"; }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_bytes*/) override {
    if (type == rocksdb::kEntryDelete) key_.assign(key.data(), key.size());
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* /*properties*/) override {
    if (!key_.empty()) cuts_->CutAfter(key_);
    return rocksdb::Status::OK();
  }

 private:
  const std::shared_ptr<CutsFactory> cuts_;
  std::string key_;
};

class LastTombstoneFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  explicit LastTombstoneFactory(std::shared_ptr<CutsFactory> cuts) : cuts_(std::move(cuts)) {}

  const char* Name() const override { return "SteleLastTombstoneFactory"; }

  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return new LastTombstone(cuts_);
  }

 private:
  const std::shared_ptr<CutsFactory> cuts_;
};

}  // namespace

void EnableTableCuts(bool after_tombstones, rocksdb::ColumnFamilyOptions* options) {
  const auto cuts = std::make_shared<CutsFactory>();
  options->sst_partitioner_factory = cuts;
  if (!after_tombstones) return;
  options->table_properties_collector_factories.push_back(
      std::make_shared<LastTombstoneFactory>(cuts));
}

void CutTablesAt(std::vector<std::string> keys) { CutsOfThread() = std::move(keys); }

}  // namespace stele::storage
