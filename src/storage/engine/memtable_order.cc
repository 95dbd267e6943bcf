#include "src/storage/engine/memtable_order.h"

#include <endian.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace stele::storage {
namespace {

// The order of RocksDB's internal keys, as in its table files: by the key, and then newest first.
// A key is followed by one little-endian word with its type and, above that, its sequence number.
class BytewiseOrder final : public rocksdb::MemTableRep::KeyComparator {
 public:
  rocksdb::Slice decode_key(const char* entry) const override {
    const auto size = static_cast<unsigned char>(*entry);  // a varint
    return size < 0x80 ? rocksdb::Slice(entry + 1, size) : KeyComparator::decode_key(entry);
  }
  int operator()(const char* one, const char* other) const override {
    return Compare(decode_key(one), decode_key(other));
  }
  int operator()(const char* one, const rocksdb::Slice& other) const override {
    return Compare(decode_key(one), other);
  }

 private:
  static constexpr std::size_t kWordBytes = 8;

  static std::uint64_t WordAt(const rocksdb::Slice& key, std::size_t offset) {
    std::uint64_t word = 0;
    std::memcpy(&word, key.data() + offset, kWordBytes);
    return word;
  }
  static int Sign(std::uint64_t one, std::uint64_t other) {
    return static_cast<int>(one > other) - static_cast<int>(one < other);
  }

  static int Compare(const rocksdb::Slice& one, const rocksdb::Slice& other) {
    const std::size_t common = std::min(one.size(), other.size()) - kWordBytes;
    // The last word may reach into what follows the key, which is then shifted out.
    for (std::size_t at = 0; at < common; at += kWordBytes) {
      if (WordAt(one, at) == WordAt(other, at)) continue;
      const std::size_t surplus_bits = 8 * (kWordBytes - std::min(kWordBytes, common - at));
      const int sign = Sign(be64toh(WordAt(one, at)) >> surplus_bits,
                            be64toh(WordAt(other, at)) >> surplus_bits);
      if (sign != 0) return sign;
    }
    if (one.size() != other.size()) return Sign(one.size(), other.size());
    return Sign(le64toh(WordAt(other, common)) >> 8U, le64toh(WordAt(one, common)) >> 8U);
  }
};

class BytewiseFactory final : public rocksdb::SkipListFactory {
 public:
  using SkipListFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& /*same_order*/,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform* prefix,
                                          rocksdb::Logger* logger) override {
    return SkipListFactory::CreateMemTableRep(order_, allocator, prefix, logger);
  }

 private:
  BytewiseOrder order_;
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> BytewiseSkipLists() {
  return std::make_shared<BytewiseFactory>();
}

}  // namespace stele::storage
