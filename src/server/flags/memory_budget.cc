#include "src/server/flags/memory_budget.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/server/rpc/call.h"

namespace stele::server {
namespace {

using Words = std::vector<std::string>;

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
// cgroup v1 reports "no limit" as a number near 2^63.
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

Words LinesOf(const std::filesystem::path& path) {
  Words lines;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  return lines;
}

bool ListsMemory(const std::string& names) {
  return absl::c_linear_search(Words(absl::StrSplit(names, ',')), "memory");
}

// The cgroup of this process in the v2 hierarchy, or in the v1 hierarchy of the memory controller.
std::optional<std::filesystem::path> OwnCgroup(const std::string& root, bool is_v2) {
  for (const std::string& line : LinesOf(root + "/proc/self/cgroup")) {
    const Words fields = absl::StrSplit(line, absl::MaxSplits(':', 2));  // id, controllers, path
    if (fields.size() != 3) continue;
    if (is_v2 ? fields[1].empty() : ListsMemory(fields[1])) return fields[2];
  }
  return std::nullopt;
}

// mountinfo writes a space and a backslash in octal; systemd's unit names contain backslashes.
std::string Unescaped(const std::string& path) {
  return absl::StrReplaceAll(path, {{"\\040", " "}, {"\\134", "\\"}});
}

std::uint64_t LimitIn(const std::filesystem::path& directory, bool is_v2) {
  // Above memory.high the kernel throttles the process. Version 1 reports the limits of ancestors
  // that a container cannot see in memory.stat.
  const Words files =
      is_v2 ? Words{"memory.max", "memory.high"} : Words{"memory.limit_in_bytes", "memory.stat"};
  std::uint64_t limit = kNoLimit;
  for (const std::string& file : files) {
    for (const std::string& line : LinesOf(directory / file)) {
      absl::string_view number = line;
      absl::ConsumePrefix(&number, "hierarchical_memory_limit ");
      std::uint64_t bytes = 0;
      if (absl::SimpleAtoi(number, &bytes)) limit = std::min(limit, bytes);
    }
  }
  return limit;
}

// `line` of mountinfo: id, parent, device, root, mount point, ..., "-", type, source, options.
std::uint64_t LimitInMount(const std::string& root, const std::string& line) {
  const Words fields = absl::StrSplit(line, ' ');
  const auto separator = absl::c_find(fields, "-");
  if (separator - fields.begin() < 5 || fields.end() - separator < 4) return kNoLimit;
  const bool is_v2 = separator[1] == "cgroup2";
  if (!is_v2 && (separator[1] != "cgroup" || !ListsMemory(separator[3]))) return kNoLimit;
  const std::optional<std::filesystem::path> own = OwnCgroup(root, is_v2);
  if (!own) return kNoLimit;
  // A container may have only a subtree mounted.
  const std::filesystem::path below = own->lexically_relative(Unescaped(fields[3]));
  if (below.empty() || *below.begin() == "..") return kNoLimit;
  std::filesystem::path directory = root + Unescaped(fields[4]);
  std::uint64_t limit = LimitIn(directory, is_v2);
  for (const std::filesystem::path& name : below) {
    directory /= name;
    limit = std::min(limit, LimitIn(directory, is_v2));
  }
  return limit;
}

}  // namespace

std::optional<std::uint64_t> CgroupMemoryLimit(const std::string& root) {
  std::uint64_t limit = kNoLimit;
  for (const std::string& line : LinesOf(root + "/proc/self/mountinfo")) {
    limit = std::min(limit, LimitInMount(root, line));
  }
  if (limit == kNoLimit) return std::nullopt;
  return limit;
}

std::uint64_t MachineMemory() {
  const std::int64_t pages = ::sysconf(_SC_PHYS_PAGES);
  return pages < 0 ? 0 : static_cast<std::uint64_t>(pages * ::sysconf(_SC_PAGESIZE));
}

std::size_t MemoryBudget::cache_bytes() const {
  return block_cache_bytes + memtable_bytes + state_machine.meta_cache_bytes +
         state_machine.value_cache_bytes + state_machine.repeated_lists.bytes_max;
}

MemoryBudget PlanMemory(std::uint64_t cache_bytes, std::uint64_t large_response_bytes,
                        std::optional<std::uint64_t> limit, std::uint64_t machine_bytes) {
  const std::uint64_t available = limit.value_or(kNoLimit);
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
  budget.large_response_bytes = large_response_bytes != 0
                                    ? large_response_bytes
                                    : std::min<std::uint64_t>(available / 8 * 3, kMessageBytesMax);
  budget.read_bytes =
      std::min<std::uint64_t>(std::max(available / 8 * 3, large_response_bytes), kMessageBytesMax);
  budget.fast_stream_bytes = std::min(cache_bytes / 16, 64 * kMiB);
  return budget;
}

Memtables PlanMemtables(const MemoryBudget& budget, std::int64_t quota_bytes,
                        std::uint64_t free_disk_bytes) {
  const std::uint64_t quota = quota_bytes < 0 ? kNoLimit : static_cast<std::uint64_t>(quota_bytes);
  const std::uint64_t fits = std::min(quota, free_disk_bytes) / 32;
  const std::uint64_t usual = kMemtableMiB * kMiB;
  if (fits < usual) return {std::min<std::uint64_t>(budget.memtable_bytes, usual), 2};
  return {std::min<std::uint64_t>(budget.memtable_bytes, fits),
          budget.memtable_bytes < usual ? 3 : 5};
}

}  // namespace stele::server
