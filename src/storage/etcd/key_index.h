// The newest version of every key that an import has seen, without its value. With millions of keys
// the cost is in cache misses, so neither growing nor sorting it follows a pointer for each step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory_resource>
#include <string_view>
#include <vector>

#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

class KeyIndex {
 public:
  struct Key {
    std::string_view key;
    KeyMeta* meta = nullptr;
    std::uint64_t summary = 0;  // the bytes by which the key is being sorted
  };

  // Its `mod` is none if the key is new, or if the caller has reset it because the key was deleted.
  KeyMeta& operator[](std::string_view key);

  // Starts to load the memory that a lookup of `key` needs.
  void Prefetch(std::string_view key) const;

  // The keys whose `mod` is set, in order. They are valid as long as the index, which must not be
  // used afterwards.
  std::vector<Key> TakeLive();

 private:
  struct Entry {
    std::string_view key;
    KeyMeta meta;
  };
  // Of a hash table with linear probing, in which a lookup mostly touches one cache line.
  struct Slot {
    std::uint32_t hash = 0;
    std::uint32_t number = 0;  // of its entry, from 1; 0 if the slot is free
  };
  static constexpr std::size_t kSlotsMin = 16;

  // The size of the table is a power of two.
  std::size_t Wrap(std::size_t position) const { return position & (slots_.size() - 1); }
  void Grow();

  std::pmr::monotonic_buffer_resource bytes_;
  std::deque<Entry> entries_;
  std::vector<Slot> slots_ = std::vector<Slot>(kSlotsMin);
};

}  // namespace stele::storage
