#include "src/fleet/engine/health_probe.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {

absl::Status Probe(const DockerEngine& engine, const std::string& host_address,
                   const ContainerSpec& spec, const Container& container) {
  const HealthCheck& check = spec.health;
  if (!check.command.empty()) return engine.Exec(container.instance, check.command, check.timeout);
  const std::vector<Port> ports = PublishedPorts(spec, container);
  const auto port = std::ranges::find(ports, "tcp", &Port::protocol);
  if (port == ports.end()) return absl::OkStatus();
  // An engine's proxy for a published port accepts connections before the container does.
  const std::string target =
      container.address.empty()
          ? HostAndPort(port->address.empty() ? host_address : port->address, port->host)
          : HostAndPort(container.address, port->container);
  HttpCall call = {.url = absl::StrCat("http://", target, check.http_path)};
  call.connect_only = check.http_path.empty();
  call.timeout = call.connect_only ? absl::Seconds(2) : check.timeout;
  call.on_data = [](std::string_view data) { return data.empty(); };  // the body does not matter
  const absl::StatusOr<HttpResponse> response = Perform(call);
  if (response.ok() && response->code < 400) return absl::OkStatus();
  if (call.connect_only) {
    return absl::UnknownError(absl::StrCat("port ", port->container, " accepts no connections"));
  }
  return absl::UnknownError(absl::StrCat("GET ", check.http_path, ": ",
                                         response.ok() ? absl::StrCat("status ", response->code)
                                                       : std::string(response.status().message())));
}

}  // namespace stele::fleet
