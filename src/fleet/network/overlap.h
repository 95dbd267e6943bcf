// Tells the fleet's addresses from those of other networks that use the same range. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "src/fleet/model/network_report.h"
#include "src/fleet/network/device_commands.h"

namespace stele::fleet::network {

// The IPv4 peers of the established connections in /proc/net/tcp or tcp6, apart from those that the
// host has made from `own_subnet`.
std::set<Ipv4> ConnectedPeers(const std::string& table, const std::optional<Subnet>& own_subnet);

// Whether an instance has the address, or the host routes it into the fleet's network.
bool IsOfFleet(Ipv4 address, const View& view, const HostDevices& devices);

// A fault for each route of another network, such as a VPN, to addresses that the plan uses.
std::vector<NetworkFault> OverlappingRoutes(const Plan& plan, const HostDevices& devices);

}  // namespace stele::fleet::network
