#include "src/storage/engine/table_cuts.h"

#include <algorithm>
#include <utility>

namespace stele::storage {
namespace {

std::vector<std::string>& CutsOfThread() {
  thread_local std::vector<std::string> keys;
  return keys;
}

class Cuts final : public rocksdb::SstPartitioner {
 public:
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

  const std::vector<std::string> keys_ = CutsOfThread();
};

class CutsFactory final : public rocksdb::SstPartitionerFactory {
 public:
  const char* Name() const override { return "SteleCutsFactory"; }

  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& /*context*/) const override {
    return CutsOfThread().empty() ? nullptr : std::make_unique<Cuts>();
  }
};

}  // namespace

std::shared_ptr<rocksdb::SstPartitionerFactory> TableCutter() {
  return std::make_shared<CutsFactory>();
}

void CutTablesAt(std::vector<std::string> keys) { CutsOfThread() = std::move(keys); }

}  // namespace stele::storage
