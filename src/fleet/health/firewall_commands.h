// The commands that open a host's firewall for the container network. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "src/fleet/model/job.h"

namespace stele::fleet {

// `firewalls` is NetworkReport::firewalls. Each result is one line for a shell, or empty if none of
// these firewalls can be in the way.
std::string OpenTunnelCommand(const Strings& firewalls, int64_t port);
std::string OpenTcpPortCommand(const Strings& firewalls, int64_t port);
std::string OpenDnsCommand(const Strings& firewalls);
std::string OpenForwardingCommand(const Strings& firewalls);

}  // namespace stele::fleet
