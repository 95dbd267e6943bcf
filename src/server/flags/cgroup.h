// What the cgroups of this process allow it, for cgroup v1 and v2. `root` is put before every path,
// for tests.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace stele::server {

// The smallest memory limit of its cgroup and the ancestors. None if there is no limit or it cannot
// be read.
std::optional<std::uint64_t> CgroupMemoryLimit(const std::string& root = "");

// The same for the CPU quota, in cores and rounded up.
std::optional<std::uint64_t> CgroupCores(const std::string& root = "");

// The cores that this process may use: GOMAXPROCS if it is set, as in etcd, and otherwise the
// smaller of its CPU affinity and its quota.
int UsableCores();

}  // namespace stele::server
