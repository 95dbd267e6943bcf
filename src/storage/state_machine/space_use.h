// How much of a store is in use, and when its garbage is worth reclaiming. Pure.
// docs/internals/disk_space.md has the reasons.
#pragma once

#include <cstdint>

#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {

struct SpaceUse {
  std::uint64_t total = 0;  // table files and memtables
  // What counts against the quota: the kept data, or its share of `total` if that is less.
  std::uint64_t in_use = 0;
  // Removed versions that still take space, before compression; 0 while that is unknown.
  std::uint64_t garbage = 0;
};

// An upper bound of SpaceUse::in_use, and no more than the same data takes in etcd.
std::uint64_t UncompressedBytes(const KeptData& kept);

SpaceUse MeasureSpace(const EngineStats& engine, const KeptData& kept);

// `quota_bytes` is negative for no quota.
bool IsWorthReclaiming(const SpaceUse& space, std::int64_t quota_bytes,
                       std::uint64_t free_disk_bytes);

}  // namespace stele::storage
