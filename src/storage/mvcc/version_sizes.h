// The sizes of the versions that a compaction has walked last. Most versions that it removes are
// among them, and then need not be read again.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "src/storage/mvcc/revision.h"

namespace stele::storage {

class VersionSizes {
 public:
  explicit VersionSizes(std::size_t memory_bytes)
      : versions_max_(memory_bytes / sizeof(Size) + 1) {}

  void Note(Revision version, std::uint64_t bytes) {
    if (!sizes_.empty() && version <= sizes_.back().first) Clear();  // the walk has gone back
    if (sizes_.size() == versions_max_) sizes_.pop_front();
    sizes_.emplace_back(version, bytes);
  }

  // For a version that is being removed; 0 if it was taken before.
  std::optional<std::uint64_t> Take(Revision version) {
    const auto found = std::ranges::lower_bound(sizes_, version, {}, &Size::first);
    if (found == sizes_.end() || found->first != version) return std::nullopt;
    return std::exchange(found->second, 0);
  }

  void Clear() { sizes_.clear(); }

 private:
  using Size = std::pair<Revision, std::uint64_t>;

  const std::size_t versions_max_;
  std::deque<Size> sizes_;  // ascending
};

}  // namespace stele::storage
