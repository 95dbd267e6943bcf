#include "src/server/flags/resource_limits.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/server/flags/cgroup.h"
#include "src/server/flags/memory_budget.h"
#include "src/server/flags/tls_options.h"
#include "src/server/runtime/open_files.h"

namespace stele::server {
namespace {

constexpr std::size_t kOneKiB = 1024;
constexpr std::size_t kOneMiB = kOneKiB * kOneKiB;

// A quarter of what the member does not need for itself.
std::size_t ClientShare(std::uint64_t memory_bytes) {
  constexpr std::uint64_t kOwnBytes = 128 * kOneMiB;
  return std::max<std::uint64_t>((memory_bytes - std::min(memory_bytes, kOwnBytes)) / 4,
                                 16 * kOneMiB);
}

// What is left beside the caches with a quarter, the largest read with three eighths, and the
// member itself.
std::size_t ClientMemory(std::uint64_t memory_bytes) {
  constexpr std::uint64_t kOwnBytes = 64 * kOneMiB;
  return std::max<std::uint64_t>(memory_bytes / 8 * 3, kOwnBytes + 16 * kOneMiB) - kOwnBytes;
}

void PlanConnections(const Options& options, std::uint64_t memory_bytes, std::size_t open_files,
                     ResourceLimits* limits) {
  // A connection with a watch takes about 26 KiB with TLS, and half the memory is left for others.
  const bool has_tls =
      HasTlsUrl(options.listen_client_urls) || HasTlsUrl(options.listen_client_http_urls);
  const std::size_t connection_bytes = (has_tls ? 52 : 20) * kOneKiB;
  const std::size_t by_files = ShareConnections(open_files).clients;
  const std::size_t all = options.max_connections != 0
                              ? by_files
                              : std::min<std::uint64_t>(by_files, memory_bytes / connection_bytes);
  limits->reserved_connections = std::min(std::clamp<std::size_t>(all / 64, 8, 256), all / 2);
  limits->connections = all - limits->reserved_connections;
  limits->connections_cause = all == by_files
                                  ? absl::StrCat("the open-file limit of ", open_files)
                                  : absl::StrCat("the memory of ", memory_bytes / kOneMiB, " MiB");
  if (options.max_connections == 0 || options.max_connections >= limits->connections) return;
  limits->connections = options.max_connections;
  limits->reserved_connections =
      std::min(limits->reserved_connections, std::max<std::size_t>(limits->connections / 64, 8));
  limits->connections_cause = "--stele-max-connections";
}

}  // namespace

ResourceLimits PlanResourceLimits(const Options& options, std::uint64_t memory_bytes,
                                  std::size_t open_files) {
  if (memory_bytes == 0) memory_bytes = 1024 * kOneMiB;
  const std::size_t share = ClientShare(memory_bytes);
  const auto flag_or = [](std::uint64_t flag, std::size_t derived) {
    return flag != 0 ? flag : derived;
  };
  ResourceLimits limits;
  PlanConnections(options, memory_bytes, open_files, &limits);
  limits.memory_bytes = flag_or(options.client_memory_bytes, ClientMemory(memory_bytes));
  limits.unfinished_bytes =
      std::max(ClientMemory(memory_bytes) / 2 * 3, std::min(limits.memory_bytes, 256 * kOneMiB));
  limits.header_bytes =
      flag_or(options.max_header_bytes, std::clamp(share / 1024, 32 * kOneKiB, kOneMiB));
  // An open call takes about 2 KiB, a waiting write less besides its request, and a lease 256
  // bytes.
  limits.open_calls = flag_or(options.max_open_calls, 2 * share / (2 * kOneKiB));
  limits.light_calls = limits.open_calls / 32;
  limits.silent_calls = flag_or(options.max_silent_calls, share / 2 / (2 * kOneKiB));
  limits.pending_writes = flag_or(options.max_pending_writes, share / kOneKiB);
  // A waiting write is in memory about three times, and the leader also has those of the others.
  limits.pending_write_bytes =
      std::max(share - 16 * kOneMiB, (options.max_pending_writes != 0 ? 256 : 16) * kOneMiB);
  limits.leases = flag_or(options.max_leases, 2 * share / 256);
  limits.scarce_leases = limits.leases - limits.leases / 4;
  limits.watch_bytes = flag_or(options.watch_memory_bytes, 2 * share);
  limits.scarce_watch_bytes = limits.watch_bytes / 4 * 3;
  limits.long_watch_bytes = std::max(64 * kOneMiB, share / 2);
  limits.unread_watch_bytes = std::max(kOneMiB, share / 32);
  limits.waiting_logins = std::max<std::size_t>(4096, share / (8 * kOneKiB));
  // A snapshot in etcd's format opens a store of its own.
  const std::size_t snapshots = options.snapshot_format != "stele"
                                    ? std::min(share / (16 * kOneMiB), open_files / 1024)
                                    : std::min(share / (2 * kOneMiB), open_files / 64);
  limits.snapshots =
      static_cast<int>(flag_or(options.max_snapshots, std::clamp<std::size_t>(snapshots, 2, 64)));
  return limits;
}

std::uint64_t UsableMemory() {
  const std::uint64_t machine = MachineMemory();
  const std::uint64_t limit = CgroupMemoryLimit().value_or(machine);
  return machine == 0 ? limit : std::min(limit, machine);
}

std::size_t RunningCallsFor(absl::Duration commit_time) {
  // Enough for 50,000 writes a second, which is about what one member can apply.
  constexpr absl::Duration kPerCall = absl::Microseconds(20);
  return static_cast<std::size_t>(std::clamp<std::int64_t>(commit_time / kPerCall, 250, 5000));
}

}  // namespace stele::server
