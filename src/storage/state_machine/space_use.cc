#include "src/storage/state_machine/space_use.h"

#include <algorithm>

namespace stele::storage {
namespace {

// For members, users and settings.
constexpr std::uint64_t kEmptyStoreBytes = 4096;
constexpr std::uint64_t kLeaseRecordBytes = 32;
// Less is left to RocksDB's own compactions.
constexpr std::uint64_t kGarbageBytesMin = std::uint64_t{64} << 20U;

}  // namespace

std::uint64_t UncompressedBytes(const KeptData& kept) {
  return kEmptyStoreBytes + kept.version_bytes + kLeaseRecordBytes * kept.leases;
}

SpaceUse MeasureSpace(const EngineStats& engine, const KeptData& kept) {
  SpaceUse space;
  space.total = engine.bytes_on_disk + engine.memtable_bytes;
  const std::uint64_t data = UncompressedBytes(kept);
  const std::uint64_t rest =
      engine.change_bytes - std::min(engine.change_bytes, kept.version_bytes);
  const double share = static_cast<double>(data) / static_cast<double>(data + rest);
  const auto current = static_cast<double>(space.total - engine.obsolete_bytes);
  space.in_use = std::min(data, static_cast<std::uint64_t>(share * current));
  space.garbage = kept.is_complete ? rest : 0;
  return space;
}

// Reclaiming rewrites at most what is in use, so each fraction bounds its cost per freed byte.
bool IsWorthReclaiming(const SpaceUse& space, std::int64_t quota_bytes,
                       std::uint64_t free_disk_bytes) {
  if (space.garbage >= std::max(kGarbageBytesMin, space.in_use / 2)) return true;
  if (space.garbage >= std::max(kGarbageBytesMin / 8, free_disk_bytes / 4)) return true;
  if (quota_bytes < 0) return false;
  // Alerts that were written for etcd compare the size of the files with the quota.
  const bool is_near_quota = space.total > static_cast<std::uint64_t>(quota_bytes) / 5 * 4;
  return is_near_quota && space.garbage > space.in_use / 8;
}

}  // namespace stele::storage
