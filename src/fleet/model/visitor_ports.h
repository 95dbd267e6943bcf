// The ports of an instance that visitors use. A health command runs inside the container, so it
// does not show that they can be reached. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "src/fleet/model/host.h"

namespace stele::fleet {

std::set<int64_t> PortsOfDomains(const std::vector<Domain>& domains);

// The container's side of its first published TCP port; 0 if it has none.
int64_t FirstPublishedPort(const ContainerSpec& spec);

struct ClosedPort {
  std::string text;  // with what to do
  bool is_overdue = false;
  int64_t number = 0;
};

// The first domain of which the instance has no port open.
std::optional<ClosedPort> UnservedDomain(const std::vector<Domain>& domains,
                                         const InstanceStatus& status);

// What keeps an instance that passes its health check from becoming ready.
std::optional<ClosedPort> AwaitedPort(const Assignment& assignment, const InstanceStatus& status);

// Says that the port accepts no connections, and what to do.
std::string ClosedPortText(int64_t port, const std::string& domain = "");

}  // namespace stele::fleet
