#include "src/storage/engine/long_key_blocks.h"

#include <algorithm>
#include <cstddef>
#include <string>

namespace stele::storage {
namespace {

class LongKeyPolicy final : public rocksdb::FlushBlockPolicy {
 public:
  LongKeyPolicy(const rocksdb::BlockBasedTableOptions& options, const rocksdb::BlockBuilder& block)
      : block_(block),
        usual_(BySize().NewFlushBlockPolicy(options, block)),
        long_key_bytes_(options.block_size / kBlockPerEntry) {}

  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    bool ends_block = usual_->Update(key, value);
    if (ends_block && !previous_.empty()) {
      const std::size_t bytes =
          std::min(kBlockPerEntry * key.difference_offset(previous_), kBlockBytesMax);
      const std::unique_ptr<FlushBlockPolicy> larger(BySize::NewFlushBlockPolicy(bytes, 0, block_));
      ends_block = larger->Update(key, value);
    }
    previous_.clear();
    if (key.size() > long_key_bytes_) previous_.assign(key.data(), key.size());
    return ends_block;
  }

 private:
  using BySize = rocksdb::FlushBlockBySizePolicyFactory;
  static constexpr std::size_t kBlockPerEntry = 8;
  static constexpr std::size_t kBlockBytesMax = std::size_t{2} << 20U;

  const rocksdb::BlockBuilder& block_;
  const std::unique_ptr<FlushBlockPolicy> usual_;
  const std::size_t long_key_bytes_;
  std::string previous_;  // empty if that key was not long
};

class LongKeyPolicyFactory final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "SteleLongKeyBlocks"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& options,
      const rocksdb::BlockBuilder& block) const override {
    return new LongKeyPolicy(options, block);
  }
};

}  // namespace

std::shared_ptr<rocksdb::FlushBlockPolicyFactory> LongKeyBlocks() {
  return std::make_shared<LongKeyPolicyFactory>();
}

}  // namespace stele::storage
