// What the agent's flags say about the network.
#pragma once

#include <cstdint>
#include <optional>

#include "src/fleet/network/layout.h"

namespace stele::fleet::network {

struct SettingsFromFlags {
  bool is_off = false;
  std::optional<Mode> mode = {};
  std::optional<Subnet> range = {};
  int64_t mtu = 0;  // of the links between hosts; 0: that of the device with the host's address
};

}  // namespace stele::fleet::network
