#include "src/server/flags/memory_budget.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "src/server/rpc/call.h"

namespace stele::server {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
constexpr std::uint64_t kNoLimit = std::uint64_t{1} << 62U;

// The sizes on a small machine. Other totals are divided in the same proportions.
constexpr std::uint64_t kBlockCacheMiB = 128;
constexpr std::uint64_t kMemtableMiB = 24;
constexpr std::uint64_t kMetaCacheMiB = 32;
constexpr std::uint64_t kValueCacheMiB = 16;
constexpr std::uint64_t kListCacheMiB = 16;
constexpr std::uint64_t kTotalMiB =
    kBlockCacheMiB + kMemtableMiB + kMetaCacheMiB + kValueCacheMiB + kListCacheMiB;
constexpr std::uint64_t kDefaultTotalMaxMiB = 2048;
constexpr std::uint64_t kMemtableMaxMiB = 64;

}  // namespace

// A system container shows its limit in this file, but not in sysinfo().
std::uint64_t MachineMemory() {
  std::string name;
  std::uint64_t kibibytes = 0;
  std::ifstream("/proc/meminfo") >> name >> kibibytes;
  const std::int64_t pages = ::sysconf(_SC_PHYS_PAGES);
  const auto bytes = pages < 0 ? 0 : static_cast<std::uint64_t>(pages * ::sysconf(_SC_PAGESIZE));
  return name == "MemTotal:" ? std::min(bytes, kibibytes << 10U) : bytes;
}

std::size_t MemoryBudget::cache_bytes() const {
  return block_cache_bytes + memtable_bytes + state_machine.meta_cache_bytes +
         state_machine.value_cache_bytes + state_machine.repeated_lists.bytes_max;
}

// RocksDB holds about ten copies of those keys, and deleting them triples their number for a time.
// The files of a few flushes are not counted yet, so one key has a limit too.
std::size_t MemoryBudget::KeyBytesMax(std::uint64_t boundary_key_bytes) const {
  return boundary_key_bytes < queue_bytes / 4 ? queue_bytes / 128 : 0;
}

MemoryBudget PlanMemory(std::uint64_t cache_bytes, std::uint64_t large_response_bytes,
                        std::optional<std::uint64_t> limit, std::uint64_t machine_bytes) {
  const std::uint64_t available =
      std::min(limit.value_or(kNoLimit), machine_bytes == 0 ? kNoLimit : machine_bytes);
  // A cgroup's memory is meant for this process, but the machine's is shared with other programs.
  const std::uint64_t share =
      std::clamp(machine_bytes / 32, kTotalMiB * kMiB, kDefaultTotalMaxMiB * kMiB);
  if (cache_bytes == 0) cache_bytes = std::clamp(available / 4, kCacheBytesMin, share);
  const std::uint64_t unit = cache_bytes / kTotalMiB;
  MemoryBudget budget;
  // Larger memtables would lengthen the replay after a crash, and much smaller ones flush too
  // often.
  budget.memtable_bytes = std::clamp(kMemtableMiB * unit, 4 * kMiB, kMemtableMaxMiB * kMiB);
  budget.state_machine.meta_cache_bytes = kMetaCacheMiB * unit;
  budget.state_machine.value_cache_bytes = kValueCacheMiB * unit;
  budget.state_machine.repeated_lists.bytes_max = kListCacheMiB * unit;
  budget.state_machine.spill_bytes =
      std::min(budget.state_machine.spill_bytes, budget.memtable_bytes);
  budget.block_cache_bytes = cache_bytes - budget.cache_bytes();  // the rest
  budget.state_machine.written_value_bytes = budget.block_cache_bytes / 2;
  // Three eighths, less what the log takes of a small member.
  const std::uint64_t largest = std::max(available / 8 * 3, available / 8 + 32 * kMiB) - 32 * kMiB;
  budget.large_response_bytes = large_response_bytes != 0
                                    ? large_response_bytes
                                    : std::min<std::uint64_t>(largest, kMessageBytesMax);
  // A response is held up to three times while it is built.
  budget.read_bytes =
      std::min<std::uint64_t>(std::max(largest, large_response_bytes), 3 * kMessageBytesMax);
  budget.queue_bytes = available / 32;
  budget.fast_stream_bytes = std::min(cache_bytes / 16, 64 * kMiB);
  return budget;
}

Memtables PlanMemtables(const MemoryBudget& budget, std::int64_t quota_bytes,
                        std::uint64_t free_disk_bytes, std::uint64_t movable_file_bytes) {
  const std::uint64_t quota = quota_bytes < 0 ? kNoLimit : static_cast<std::uint64_t>(quota_bytes);
  const std::uint64_t fits = std::min(quota, free_disk_bytes) / 32;
  const std::uint64_t usual = kMemtableMiB * kMiB;
  const std::uint64_t most = std::min<std::uint64_t>(budget.memtable_bytes, movable_file_bytes);
  if (fits < usual) return {std::min(most, usual), 2};
  return {std::min(most, fits), budget.memtable_bytes < usual ? 3 : 5};
}

}  // namespace stele::server
