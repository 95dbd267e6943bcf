#include "src/fleet/engine/container_network.h"

#include "absl/strings/str_cat.h"

namespace stele::fleet {

void AddNetwork(const Assignment& assignment, const NetworkDefaults& defaults, Json& body) {
  const ContainerSpec& spec = assignment.container;
  Json& host = body["HostConfig"];
  host["NetworkMode"] = spec.host_network ? "host" : "bridge";
  if (!defaults.dns_server.empty()) {
    host["Dns"] = Words{defaults.dns_server};
    host["DnsSearch"] = Words{defaults.dns_domain};
  }
  if (spec.host_network) return;
  for (const Port& port : spec.ports) {
    const std::string name = absl::StrCat(port.container, "/", port.protocol);
    body["ExposedPorts"][name] = Json::object();
    host["PortBindings"][name].push_back(
        {{"HostIp", port.address}, {"HostPort", port.host == 0 ? "" : absl::StrCat(port.host)}});
  }
}

}  // namespace stele::fleet
