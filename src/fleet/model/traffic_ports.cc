#include "src/fleet/model/traffic_ports.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace stele::fleet {
namespace {

bool ListsPort(const std::vector<int64_t>& ports, int64_t port) {
  return std::ranges::contains(ports, port);
}

}  // namespace

std::set<int64_t> PortsOfDomains(const std::vector<Domain>& domains) {
  std::set<int64_t> ports;
  for (const Domain& domain : domains) ports.insert({domain.port, domain.tls_port});
  ports.erase(0);
  return ports;
}

int64_t ServicePort(const ContainerSpec& spec) {
  for (const Port& port : spec.ports) {
    if (port.protocol == "tcp" && !port.unpublished) return port.container;
  }
  if (spec.networks.empty() || spec.health.disabled) return 0;
  const auto exposed = std::ranges::find(spec.ports, "tcp", &Port::protocol);
  return exposed == spec.ports.end() ? kAnyPort : exposed->container;
}

bool ListensBeyondLoopback(const std::string& table) {
  // Addresses are words of 32 bits in hexadecimal, with the lowest byte last.
  const auto is_loopback = [](const std::string& address) {
    const bool is_ipv4 = address.size() == 8 || address.starts_with("0000000000000000FFFF0000");
    return is_ipv4 ? address.ends_with("7F") : address == "00000000000000000000000001000000";
  };
  return std::ranges::any_of(Strings(absl::StrSplit(table, '\n')), [&](const std::string& line) {
    const Strings fields = absl::StrSplit(line, ' ', absl::SkipEmpty());
    return fields.size() > 3 && fields[3] == "0A" &&
           !is_loopback(fields[1].substr(0, fields[1].find(':')));
  });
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
  if (port == kAnyPort) {
    return "unlike its predecessor, it accepts no connections from outside the container; the "
           "program must listen on 0.0.0.0. If it is not meant to, stop the job before the update";
  }
  return absl::StrCat(
      "port ", port, domain.empty() ? "" : " for ", domain,
      " accepts no connections from outside the container; the program must listen on 0.0.0.0:",
      port, domain.empty() ? "" : ", or name its port with `expose` or the domain's `port`");
}

}  // namespace stele::fleet
