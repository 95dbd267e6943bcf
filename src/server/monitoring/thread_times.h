// The kernel's scheduling statistics of the threads that requests pass through.
#pragma once

#include <map>
#include <vector>

#include "src/server/monitoring/recent_timings.h"

namespace stele::server {

// Their IDs. Background work is left out, because it is meant to wait for a CPU.
std::vector<int> RequestThreads();
// Empty on a kernel without /proc/PID/schedstat.
std::map<int, ThreadTime> ReadThreadTimes(const std::vector<int>& threads);

}  // namespace stele::server
