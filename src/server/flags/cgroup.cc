#include "src/server/flags/cgroup.h"

#include <sched.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace stele::server {
namespace {

using Strings = std::vector<std::string>;

// cgroup v1 reports "no limit" as a number near 2^63.
constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 62U;

struct Controller {
  const char* name;
  std::uint64_t (*limit_in)(const std::filesystem::path& directory, bool is_v2);
};

Strings LinesOf(const std::filesystem::path& path) {
  Strings lines;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  return lines;
}

bool Lists(const std::string& names, const Controller& controller) {
  return absl::c_linear_search(Strings(absl::StrSplit(names, ',')), controller.name);
}

// The cgroup of this process in the v2 hierarchy, or in the v1 hierarchy of the controller.
std::optional<std::filesystem::path> OwnCgroup(const std::string& root,
                                               const Controller& controller, bool is_v2) {
  for (const std::string& line : LinesOf(root + "/proc/self/cgroup")) {
    const Strings fields = absl::StrSplit(line, absl::MaxSplits(':', 2));  // id, controllers, path
    if (fields.size() != 3) continue;
    if (is_v2 ? fields[1].empty() : Lists(fields[1], controller)) return fields[2];
  }
  return std::nullopt;
}

// mountinfo writes a space and a backslash in octal; systemd's unit names contain backslashes.
std::string Unescaped(const std::string& path) {
  return absl::StrReplaceAll(path, {{"\\040", " "}, {"\\134", "\\"}});
}

std::uint64_t MemoryIn(const std::filesystem::path& directory, bool is_v2) {
  // Above memory.high the kernel throttles the process. Version 1 reports the limits of ancestors
  // that a container cannot see in memory.stat.
  const Strings files = is_v2 ? Strings{"memory.max", "memory.high"}
                              : Strings{"memory.limit_in_bytes", "memory.stat"};
  std::uint64_t limit = kUnlimited;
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

// Without a quota, version 2 says "max" and version 1 says -1.
std::uint64_t CoresIn(const std::filesystem::path& directory, bool is_v2) {
  Strings numbers;
  for (const std::string& file :
       is_v2 ? Strings{"cpu.max"} : Strings{"cpu.cfs_quota_us", "cpu.cfs_period_us"}) {
    for (const std::string& line : LinesOf(directory / file)) {
      absl::c_move(Strings(absl::StrSplit(line, ' ')), std::back_inserter(numbers));
    }
  }
  std::uint64_t quota = 0;
  std::uint64_t period = 0;
  const bool has_quota = numbers.size() == 2 && absl::SimpleAtoi(numbers[0], &quota) &&
                         absl::SimpleAtoi(numbers[1], &period) && period > 0;
  return has_quota ? (quota + period - 1) / period : kUnlimited;
}

// `line` of mountinfo: id, parent, device, root, mount point, ..., "-", type, source, options.
std::uint64_t LimitInMount(const std::string& root, const Controller& controller,
                           const std::string& line) {
  const Strings fields = absl::StrSplit(line, ' ');
  const auto separator = absl::c_find(fields, "-");
  if (separator - fields.begin() < 5 || fields.end() - separator < 4) return kUnlimited;
  const bool is_v2 = separator[1] == "cgroup2";
  if (!is_v2 && (separator[1] != "cgroup" || !Lists(separator[3], controller))) return kUnlimited;
  const std::optional<std::filesystem::path> own = OwnCgroup(root, controller, is_v2);
  if (!own) return kUnlimited;
  // A container may have only a subtree mounted.
  const std::filesystem::path below = own->lexically_relative(Unescaped(fields[3]));
  if (below.empty() || *below.begin() == "..") return kUnlimited;
  std::filesystem::path directory = root + Unescaped(fields[4]);
  std::uint64_t limit = controller.limit_in(directory, is_v2);
  for (const std::filesystem::path& name : below) {
    directory /= name;
    limit = std::min(limit, controller.limit_in(directory, is_v2));
  }
  return limit;
}

std::optional<std::uint64_t> LimitOf(const std::string& root, const Controller& controller) {
  std::uint64_t limit = kUnlimited;
  for (const std::string& line : LinesOf(root + "/proc/self/mountinfo")) {
    limit = std::min(limit, LimitInMount(root, controller, line));
  }
  if (limit == kUnlimited) return std::nullopt;
  return limit;
}

}  // namespace

std::optional<std::uint64_t> CgroupMemoryLimit(const std::string& root) {
  return LimitOf(root, {"memory", MemoryIn});
}

std::optional<std::uint64_t> CgroupCores(const std::string& root) {
  return LimitOf(root, {"cpu", CoresIn});
}

int UsableCores() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the server never changes its environment
  const char* const given = std::getenv("GOMAXPROCS");
  if (int cores = 0; given != nullptr && absl::SimpleAtoi(given, &cores) && cores > 0) return cores;
  cpu_set_t allowed{};
  // The call fails on a machine with more cores than the set holds.
  const std::uint64_t cores = ::sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                                  ? static_cast<std::uint64_t>(CPU_COUNT(&allowed))
                                  : std::thread::hardware_concurrency();
  return static_cast<int>(std::min(cores, CgroupCores().value_or(cores)));
}

}  // namespace stele::server
