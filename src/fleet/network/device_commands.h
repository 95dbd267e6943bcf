// The commands that make the host's devices and routes match a plan. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

struct Link {
  std::string name;
  int64_t index = 0;
  std::string mac = {};
  int64_t mtu = 0;
  bool is_up = false;
  std::vector<Ipv4> addresses = {};
  bool lacks_hairpin = false;  // it is a port of the bridge that cannot send a frame back
  std::string source = {};     // of a VXLAN device's packets
  bool is_on_bridge = false;
  bool is_filtered = false;  // it is a bridge whose frames pass the IP rules
};

struct Route {
  Subnet destination;
  std::string device;
  int64_t mtu = 0;
  bool is_main = true;  // its table

  bool operator==(const Route&) const = default;
};

struct HostDevices {
  std::vector<Link> links = {};
  std::vector<Route> routes = {};

  // Null if there is none.
  const Link* Find(const std::string& name) const;
  const Link* WithAddress(Ipv4 address) const;
};

// From `ip -json -details address` and `ip -json -4 route show table all`.
HostDevices ParseDevices(const std::string& links, const std::string& routes);

// The results below are input for `ip -batch`, and empty if there is nothing to do.

// The tunnel device must exist. It is down while the plan is not active.
std::string TunnelCommands(const Plan& plan, const HostDevices& devices);
// Lets each container reach itself through a virtual address.
std::string HairpinCommands(const HostDevices& devices);

// Tell a VXLAN device where each peer is. The second is for `bridge -batch`.
std::string NeighborCommands(const Plan& plan);
std::string ForwardingCommands(const Plan& plan);

// For `wg syncconf`.
std::string WireguardConfig(const Plan& plan, const std::string& private_key);

}  // namespace stele::fleet::network
