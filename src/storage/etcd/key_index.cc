#include "src/storage/etcd/key_index.h"

#include <algorithm>
#include <array>
#include <limits>
#include <span>
#include <utility>

#include "src/raft/check.h"
#include "src/storage/mvcc/key_codec.h"

namespace stele::storage {
namespace {

// Sorts keys that are equal in their first `depth` bytes by the next eight, and so on.
void SortKeysFrom(std::span<KeyIndex::Key> keys, std::size_t depth) {
  constexpr std::size_t kFewKeys = 16;
  constexpr std::size_t kSortDepthMax = 256;
  if (keys.size() <= kFewKeys || depth >= kSortDepthMax) {
    std::ranges::sort(keys, {}, &KeyIndex::Key::key);
    return;
  }
  std::array<char, sizeof(std::uint64_t)> next{};
  for (KeyIndex::Key& each : keys) {
    next.fill('\0');
    each.key.copy(next.data(), next.size(), std::min(depth, each.key.size()));
    each.summary = LoadBigEndian64(next.data());
  }
  std::ranges::sort(keys, {}, &KeyIndex::Key::summary);
  while (!keys.empty()) {
    std::size_t equal = 1;
    while (equal < keys.size() && keys[equal].summary == keys[0].summary) ++equal;
    SortKeysFrom(keys.first(equal), depth + next.size());
    keys = keys.subspan(equal);
  }
}

std::uint32_t HashOfKey(std::string_view key) {
  return static_cast<std::uint32_t>(std::hash<std::string_view>()(key));
}

}  // namespace

KeyMeta& KeyIndex::operator[](std::string_view key) {
  if (4 * entries_.size() >= 3 * slots_.size()) Grow();
  const std::uint32_t hash = HashOfKey(key);
  std::size_t at = Wrap(hash);
  for (; slots_[at].number != 0; at = Wrap(at + 1)) {
    if (slots_[at].hash != hash) continue;
    Entry& entry = entries_[slots_[at].number - 1];
    if (entry.key == key) return entry.meta;
  }
  STELE_CHECK(entries_.size() < std::numeric_limits<std::uint32_t>::max());
  char* const copy = static_cast<char*>(bytes_.allocate(key.size(), 1));
  key.copy(copy, key.size());
  entries_.push_back({{copy, key.size()}, {}});
  slots_[at] = {hash, static_cast<std::uint32_t>(entries_.size())};
  return entries_.back().meta;
}

void KeyIndex::Prefetch(std::string_view key) const {
  __builtin_prefetch(&slots_[Wrap(HashOfKey(key))]);
}

void KeyIndex::Grow() {
  const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(2 * slots_.size()));
  for (const Slot slot : old) {
    if (slot.number == 0) continue;
    std::size_t at = Wrap(slot.hash);
    while (slots_[at].number != 0) at = Wrap(at + 1);
    slots_[at] = slot;
  }
}

std::vector<KeyIndex::Key> KeyIndex::TakeLive() {
  slots_ = std::vector<Slot>(kSlotsMin);
  std::vector<Key> live;
  live.reserve(entries_.size());
  for (Entry& each : entries_) {
    if (!each.meta.mod.IsNone()) live.push_back({each.key, &each.meta});
  }
  SortKeysFrom(live, 0);
  return live;
}

}  // namespace stele::storage
