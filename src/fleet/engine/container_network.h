// The part of a new container's settings that concerns addresses, ports and DNS.
#pragma once

#include <string>

#include "src/fleet/model/host.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {

// The engine's name for the host's part of the fleet's network.
inline constexpr char kEngineNetwork[] = "stele";

struct NetworkDefaults {
  std::string dns_server = {};  // empty: the engine's own choice
  std::string dns_domain = {};
  std::string host_address = {};
  // For the resolv.conf of each address, and see DnsOptions. Empty: no file is written.
  std::string resolver_directory = {};
  // The host's resolv.conf, whose search domains a job gets unless it names its own.
  std::string host_resolv_conf = {};
};

// Adds to the body of /containers/create, and writes the files that it then refers to.
void AddNetwork(const Assignment& assignment, const NetworkDefaults& defaults, Json& body);

}  // namespace stele::fleet
