#include "src/fleet/engine/health_probe.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/command/checks/url_probe.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/traffic_ports.h"

namespace stele::fleet {

absl::Status Probe(const DockerEngine& engine, const std::string& host_address,
                   const ContainerSpec& spec, const Container& container) {
  const HealthCheck& check = spec.health;
  if (!check.command.empty()) return engine.Exec(container.instance, check.command, check.timeout);
  if (std::ranges::contains(spec.ports, kAnyPort, &Port::container)) {
    return engine.CheckListens(container.instance);
  }
  const std::vector<Port> ports = PublishedPorts(spec, container);
  const auto port = std::ranges::find(ports, "tcp", &Port::protocol);
  if (port == ports.end()) return absl::OkStatus();
  // An engine's proxy for a published port accepts connections before the container does.
  const std::string target =
      container.address.empty()
          ? HostAndPort(port->address.empty() ? host_address : port->address, port->host)
          : HostAndPort(container.address, port->container);
  const bool connect_only = check.http_path.empty();
  absl::Status status = ProbeUrl(absl::StrCat("http://", target, check.http_path), connect_only,
                                 connect_only ? absl::Seconds(2) : check.timeout);
  if (status.ok()) return status;
  if (connect_only) {
    return absl::UnknownError(absl::StrCat("port ", port->container, " accepts no connections"));
  }
  return absl::UnknownError(absl::StrCat("GET ", check.http_path, ": ", status.message()));
}

}  // namespace stele::fleet
