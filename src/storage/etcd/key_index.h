// The newest version of every key that an import has seen, without its value. With millions of keys
// the cost is in cache misses, so neither growing nor sorting it follows a pointer for each step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory_resource>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

class KeyIndex {
 public:
  struct Key {
    std::string_view key;
    KeyMeta* meta = nullptr;
    std::uint64_t summary = 0;  // of the key: its hash, or the bytes by which it is being sorted
  };

  // Its `mod` is none if the key is new, or if the caller has reset it because the key was deleted.
  KeyMeta& operator[](std::string_view key);

  // The keys whose `mod` is set, in order. They are valid as long as the index, which is empty
  // afterwards.
  std::vector<Key> TakeLive();

 private:
  struct StoredHash {
    std::size_t operator()(const Key& each) const { return each.summary; }
  };
  struct SameKey {
    bool operator()(const Key& one, const Key& other) const {
      return one.summary == other.summary && one.key == other.key;
    }
  };

  std::pmr::monotonic_buffer_resource bytes_;
  std::deque<KeyMeta> metas_;
  absl::flat_hash_set<Key, StoredHash, SameKey> keys_;
};

}  // namespace stele::storage
