// Finds where the host's administrators work, also while they are not connected.
#pragma once

#include "src/fleet/network/layout.h"

namespace stele::fleet::network {

// The IPv4 addresses in the login records that `last` shows.
VitalAddresses PastLogins();

}  // namespace stele::fleet::network
