#include "src/fleet/engine/default_bridge.h"

#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <string_view>

#include "src/base/descriptor.h"

namespace stele::fleet {

void PinDefaultBridge() {
  const Descriptor handle(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq request = {};
  std::string_view("podman0").copy(request.ifr_name, IFNAMSIZ - 1);
  if (ioctl(handle.get(), SIOCGIFHWADDR, &request) == 0) {
    ioctl(handle.get(), SIOCSIFHWADDR, &request);
  }
}

}  // namespace stele::fleet
