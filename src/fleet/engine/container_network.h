// The part of a new container's settings that concerns addresses, ports and DNS. Pure.
#pragma once

#include <string>

#include "src/fleet/model/host.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {

struct NetworkDefaults {
  std::string dns_server = {};  // empty: the engine's own choice
  std::string dns_domain = {};
};

// Adds to the body of /containers/create.
void AddNetwork(const Assignment& assignment, const NetworkDefaults& defaults, Json& body);

}  // namespace stele::fleet
