// Sizes the caches, the memtables and the largest responses by the memory that is available.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// The physical memory in bytes; 0 if it is unknown.
std::uint64_t MachineMemory();

inline constexpr std::uint64_t kCacheBytesMin = std::uint64_t{16} << 20U;

struct MemoryBudget {
  std::size_t block_cache_bytes = 0;
  std::size_t memtable_bytes = 0;
  storage::StateMachineOptions state_machine;
  std::size_t large_response_bytes = 0;
  std::size_t read_bytes = 0;  // for one read
  // A 32nd of the memory. The bounds of the log and of waiting events are at most a few of these.
  std::uint64_t queue_bytes = 0;
  std::size_t fast_stream_bytes = 0;  // of live events that a fast watch stream may queue

  // Of all caches and the memtables.
  std::size_t cache_bytes() const;
  // The longest key that a client may put, given Engine::BoundaryKeyBytes.
  std::size_t KeyBytesMax(std::uint64_t boundary_key_bytes) const;
};

// `cache_bytes` and `large_response_bytes` are the flags; 0 derives the value from the cgroup's
// `limit` and the machine's memory.
MemoryBudget PlanMemory(std::uint64_t cache_bytes, std::uint64_t large_response_bytes,
                        std::optional<std::uint64_t> limit, std::uint64_t machine_bytes = 0);

struct Memtables {
  std::size_t bytes = 0;
  int count = 0;  // writes wait while so many are full
};
// Memtables count against the quota uncompressed, and flushing them needs free space, so a small
// quota or disk gets less than the budget allows. A negative quota is none. No memtable exceeds
// `movable_file_bytes` (storage::MovableFileBytes).
Memtables PlanMemtables(const MemoryBudget& budget, std::int64_t quota_bytes,
                        std::uint64_t free_disk_bytes, std::uint64_t movable_file_bytes);

}  // namespace stele::server
