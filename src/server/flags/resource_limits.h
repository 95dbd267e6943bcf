// The limits on what clients may use (docs/limits.md). Each follows from the member's memory or its
// limit of open files, unless a flag sets the number. No flag changes what happens at the limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "src/server/flags/options.h"

namespace stele::server {

struct ResourceLimits {
  // Of all client ports. The reserve is for brief calls while all others are in use.
  std::size_t connections = 0;
  std::size_t reserved_connections = 0;
  std::string connections_cause;  // such as "the open-file limit of 1024"

  std::size_t memory_bytes = 0;  // for unfinished requests and unread responses
  std::size_t unfinished_bytes = 0;
  std::size_t header_bytes = 0;
  std::size_t open_calls = 0;
  std::size_t light_calls = 0;  // a connection with fewer may exceed that limit
  std::size_t silent_calls = 0;
  std::size_t pending_writes = 0;
  std::size_t pending_write_bytes = 0;
  std::size_t watch_bytes = 0;
  // Beyond it, only streams with no more than an even share get further watches.
  std::size_t scarce_watch_bytes = 0;
  std::size_t long_watch_bytes = 0;
  std::size_t unread_watch_bytes = 0;  // responses to the requests of a stream that is not read
  std::size_t leases = 0;
  std::size_t scarce_leases = 0;  // beyond it, no host gets more than half of the rest
  std::size_t waiting_logins = 0;
  int snapshots = 0;
};

// `memory_bytes` is the cgroup's limit or the machine's memory; 0 if neither is known.
ResourceLimits PlanResourceLimits(const Options& options, std::uint64_t memory_bytes,
                                  std::size_t open_files);

// The smaller of the cgroup's limit and the machine's memory.
std::uint64_t UsableMemory();

// How many calls may run at once if a write on an idle cluster takes `commit_time`.
std::size_t RunningCallsFor(absl::Duration commit_time);

}  // namespace stele::server
