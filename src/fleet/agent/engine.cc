#include "src/fleet/agent/engine.h"

#include <algorithm>

namespace stele::fleet {

std::vector<Port> PublishedPorts(const ContainerSpec& spec, const Container& container) {
  std::vector<Port> ports = spec.ports;
  for (Port& port : ports) {
    const auto published = std::ranges::find_if(container.ports, [&port](const Port& each) {
      return each.container == port.container && each.protocol == port.protocol;
    });
    if (spec.host_network) port.host = port.container;
    if (port.host == 0 && published != container.ports.end()) port.host = published->host;
  }
  return ports;
}

}  // namespace stele::fleet
