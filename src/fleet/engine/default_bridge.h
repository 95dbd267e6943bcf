// The bridge of podman's default network.
#pragma once

namespace stele::fleet {

// Fixes its MAC address, if the bridge exists and the agent may. Otherwise it has that of one
// container's port. When that container ends, the others send to an address that is gone, and their
// connections stall until their ARP entry expires. Docker sets the address itself.
void PinDefaultBridge();

}  // namespace stele::fleet
