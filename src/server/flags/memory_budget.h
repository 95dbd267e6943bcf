// Sizes the caches, the memtables and the largest responses by the memory limit of the process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "src/storage/state_machine/state_machine.h"

namespace stele::server {

// The smallest memory limit of the cgroup of this process and its ancestors, for cgroup v1 and v2.
// None if there is no limit or it cannot be read. `root` is put before every path, for tests.
std::optional<std::uint64_t> CgroupMemoryLimit(const std::string& root = "");

inline constexpr std::uint64_t kCacheBytesMin = std::uint64_t{16} << 20U;

struct MemoryBudget {
  std::size_t block_cache_bytes = 0;
  std::size_t memtable_bytes = 0;
  storage::StateMachineOptions state_machine;
  std::size_t large_response_bytes = 0;

  // Of all caches and the memtables.
  std::size_t cache_bytes() const;
};

// `cache_bytes` and `large_response_bytes` are the flags; 0 derives the value from `limit`.
MemoryBudget PlanMemory(std::uint64_t cache_bytes, std::uint64_t large_response_bytes,
                        std::optional<std::uint64_t> limit);

}  // namespace stele::server
