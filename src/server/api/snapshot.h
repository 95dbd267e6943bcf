// Maintenance/Snapshot: a backup of this member's store (docs/backup.md), in pieces. Whatever is
// written meanwhile, it is the state at the revision in its headers.
#pragma once

#include <cstdint>
#include <functional>

#include "src/server/api/method_rows.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

struct SnapshotLimits {
  std::uint64_t bytes_per_second = 0;  // to each client; 0: no bound
  // How many backups a member makes at a time. Further ones wait for their turn.
  int streams_max = 2;
  // Any thread. A backup keeps the files that it reads on the disk.
  std::function<bool()> disk_is_short = [] { return false; };
};

void AddSnapshotMethod(const SnapshotLimits& limits, const ClientPorts& ports, MethodRows* rows);

}  // namespace stele::server
