// Tells which of a member's limits on clients are used up, for `stele status`.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "src/server/flags/resource_limits.h"

namespace stele::server {

struct ResourceUse {
  std::size_t connections = 0;
  std::size_t memory_bytes = 0;
  std::size_t open_calls = 0;
  std::size_t pending_writes = 0;
  std::size_t watch_bytes = 0;
  std::size_t leases = 0;
};

// One phrase for each, such as "leases: 1000 of 1000".
std::vector<std::string> FullBudgets(const ResourceUse& use, const ResourceLimits& limits);

}  // namespace stele::server
