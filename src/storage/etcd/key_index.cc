#include "src/storage/etcd/key_index.h"

#include <algorithm>
#include <array>
#include <span>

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

}  // namespace

KeyMeta& KeyIndex::operator[](std::string_view key) {
  const Key wanted{key, nullptr, std::hash<std::string_view>()(key)};
  const auto add = [&](const auto& construct) {
    char* const copy = static_cast<char*>(bytes_.allocate(key.size(), 1));
    key.copy(copy, key.size());
    construct(Key{{copy, key.size()}, &metas_.emplace_back(), wanted.summary});
  };
  return *keys_.lazy_emplace(wanted, add)->meta;
}

std::vector<KeyIndex::Key> KeyIndex::TakeLive() {
  std::vector<Key> live;
  live.reserve(keys_.size());
  for (const Key& each : keys_) {
    if (!each.meta->mod.IsNone()) live.push_back(each);
  }
  keys_ = {};
  SortKeysFrom(live, 0);
  return live;
}

}  // namespace stele::storage
