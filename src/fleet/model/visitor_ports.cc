#include "src/fleet/model/visitor_ports.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace stele::fleet {
namespace {

bool ListsPort(const std::vector<int64_t>& ports, int64_t port) {
  return std::ranges::count(ports, port) > 0;
}

}  // namespace

std::set<int64_t> PortsOfDomains(const std::vector<Domain>& domains) {
  std::set<int64_t> ports;
  for (const Domain& domain : domains) ports.insert({domain.port, domain.tls_port});
  ports.erase(0);
  return ports;
}

int64_t FirstPublishedPort(const ContainerSpec& spec) {
  for (const Port& port : spec.ports) {
    if (port.protocol == "tcp" && !port.unpublished) return port.container;
  }
  return 0;
}

std::optional<ClosedPort> UnservedDomain(const std::vector<Domain>& domains,
                                         const InstanceStatus& status) {
  for (const Domain& domain : domains) {
    if (ListsPort(status.open_ports, domain.port) ||
        ListsPort(status.open_ports, domain.tls_port)) {
      continue;
    }
    const int64_t port = domain.port != 0 ? domain.port : domain.tls_port;
    return ClosedPort{ClosedPortText(port, domain.name), ListsPort(status.closed_ports, port),
                      port};
  }
  return std::nullopt;
}

std::optional<ClosedPort> AwaitedPort(const Assignment& assignment, const InstanceStatus& status) {
  const int64_t port = assignment.required_port;
  if (port == 0 || ListsPort(status.open_ports, port)) {
    return UnservedDomain(assignment.routes, status);
  }
  return ClosedPort{ClosedPortText(port), ListsPort(status.closed_ports, port), port};
}

std::string ClosedPortText(int64_t port, const std::string& domain) {
  return absl::StrCat(
      "port ", port, domain.empty() ? "" : " for ", domain,
      " accepts no connections from outside the container; the program must listen on 0.0.0.0:",
      port, domain.empty() ? "" : ", or name its port with `expose` or the domain's `port`");
}

}  // namespace stele::fleet
