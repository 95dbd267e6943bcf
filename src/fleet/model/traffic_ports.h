// The ports of an instance that receive traffic. A health command runs inside the container, so it
// does not show that they can be reached. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "src/fleet/model/host.h"

namespace stele::fleet {

std::set<int64_t> PortsOfDomains(const std::vector<Domain>& domains);

// Stands for a port that no file names. It is open if the container listens on any TCP port that is
// not on loopback.
inline constexpr int64_t kAnyPort = 1 << 16;

// The port that an instance must have open if its predecessor had: the container's side of the
// first published TCP port, or else the first exposed one, or else kAnyPort on a network. 0 if
// none.
int64_t ServicePort(const ContainerSpec& spec);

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

// `table` is the content of /proc/PID/net/tcp, of tcp6, or of both.
bool ListensBeyondLoopback(const std::string& table);

// Says that the port accepts no connections, and what to do.
std::string ClosedPortText(int64_t port, const std::string& domain = "");

}  // namespace stele::fleet
