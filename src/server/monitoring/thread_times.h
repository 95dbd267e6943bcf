// The kernel's scheduling statistics of the threads that requests and the store depend on.
#pragma once

#include <map>
#include <vector>

#include "src/server/monitoring/recent_timings.h"

namespace stele::server {

// Their IDs. Background work is left out, because it is meant to wait for a CPU.
std::vector<int> RequestThreads();
// Those that flush and compact the store.
std::vector<int> StoreThreads();
// Empty on a kernel without /proc/PID/schedstat.
std::map<int, ThreadTime> ReadThreadTimes(const std::vector<int>& threads);

}  // namespace stele::server
