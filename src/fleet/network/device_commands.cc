#include "src/fleet/network/device_commands.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet::network {
namespace {

// The member at a path such as `/linkinfo/info_kind`, or the type's default.
template <typename T>
T Member(const Json& json, const char* path) {
  const Json::json_pointer pointer(path);
  T value = {};
  if (json.contains(pointer)) FromJson(json.at(pointer), value);
  return value;
}

Json ListIn(const std::string& text) {
  Json list = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  return list.is_array() ? list : Json::array();
}

Link LinkOf(const Json& entry) {
  Link link = {Member<std::string>(entry, "/ifname"), Member<int64_t>(entry, "/ifindex"),
               Member<std::string>(entry, "/address"), Member<int64_t>(entry, "/mtu"),
               std::ranges::contains(Member<Strings>(entry, "/flags"), "UP")};
  if (entry.contains("addr_info")) {
    for (const Json& each : entry["addr_info"]) {
      if (const auto address = Ipv4::Parse(Member<std::string>(each, "/local"))) {
        link.addresses.push_back(*address);
      }
    }
  }
  link.is_on_bridge = Member<std::string>(entry, "/master") == kBridge;
  link.is_filtered = Member<int64_t>(entry, "/linkinfo/info_data/nf_call_iptables") == 1;
  link.lacks_hairpin =
      link.is_on_bridge && !Member<bool>(entry, "/linkinfo/info_slave_data/hairpin");
  link.source = Member<std::string>(entry, "/linkinfo/info_data/local");
  return link;
}

std::string RouteCommands(const Plan& plan, const std::map<Ipv4, Route>& present) {
  const std::string tunnel = TunnelOf(plan.settings.mode);
  std::map<Ipv4, Route> stale = present;
  std::string commands;
  const auto require = [&](const Route& route, const std::string& details) {
    const auto found = stale.find(route.destination.first);
    const bool is_present = found != stale.end() && found->second == route;
    if (found != stale.end() && found->second.destination == route.destination) stale.erase(found);
    if (is_present) return;
    absl::StrAppend(&commands, "route replace ", route.destination.Text(), " dev ", tunnel, " src ",
                    GatewayOf(plan.subnet).Text(), details, "\n");
  };
  require({VirtualAddresses(plan.settings.range), tunnel}, "");
  for (const Peer& peer : plan.peers) {
    std::string details = absl::StrCat(" mtu ", peer.mtu);
    if (plan.settings.mode == Mode::kVxlan) {
      absl::StrAppend(&details, " via ", GatewayOf(peer.subnet).Text(), " onlink");
    }
    require({peer.subnet, tunnel, peer.mtu}, details);
  }
  for (const auto& [first, route] : stale) {
    absl::StrAppend(&commands, "route delete ", route.destination.Text(), " dev ", tunnel, "\n");
  }
  return commands;
}

}  // namespace

const Link* HostDevices::Find(const std::string& name) const {
  const auto found = std::ranges::find(links, name, &Link::name);
  return found == links.end() ? nullptr : &*found;
}

const Link* HostDevices::WithAddress(Ipv4 address) const {
  const auto found = std::ranges::find_if(links, [address](const Link& link) {
    return std::ranges::contains(link.addresses, address);
  });
  return found == links.end() ? nullptr : &*found;
}

HostDevices ParseDevices(const std::string& links, const std::string& routes) {
  HostDevices devices;
  for (const Json& entry : ListIn(links)) devices.links.push_back(LinkOf(entry));
  for (const Json& entry : ListIn(routes)) {
    const auto text = Member<std::string>(entry, "/dst");
    const auto destination =
        Subnet::Parse(text.find('/') == std::string::npos ? text + "/32" : text);
    const auto table = Member<std::string>(entry, "/table");
    const bool is_main = table.empty() || table == "main";
    // Only a route that leads to other machines has no type.
    if (!destination || (!is_main && entry.contains("type"))) continue;
    devices.routes.push_back({*destination, Member<std::string>(entry, "/dev"),
                              Member<int64_t>(entry, "/metrics/0/mtu"), is_main});
  }
  return devices;
}

std::string TunnelCommands(const Plan& plan, const HostDevices& devices) {
  const Link& tunnel = *devices.Find(TunnelOf(plan.settings.mode));
  const Ipv4 gateway = GatewayOf(plan.subnet);
  std::string commands;
  if (tunnel.mtu != plan.mtu || tunnel.is_up != plan.is_active) {
    absl::StrAppend(&commands, "link set ", tunnel.name, " mtu ", plan.mtu,
                    plan.is_active ? " up\n" : " down\n");
  }
  if (!plan.is_active) return commands;
  if (!std::ranges::contains(tunnel.addresses, gateway)) {
    absl::StrAppend(&commands, "address add ", gateway.Text(), "/32 dev ", tunnel.name, "\n");
  }
  std::map<Ipv4, Route> present;
  for (const Route& route : devices.routes) {
    if (route.is_main && route.device == tunnel.name) present[route.destination.first] = route;
  }
  return commands + RouteCommands(plan, present);
}

std::string HairpinCommands(const HostDevices& devices) {
  std::string commands;
  for (const Link& link : devices.links) {
    if (link.lacks_hairpin) {
      absl::StrAppend(&commands, "link set dev ", link.name, " type bridge_slave hairpin on\n");
    }
  }
  return commands;
}

std::string NeighborCommands(const Plan& plan) {
  std::string commands;
  for (const Peer& peer : plan.peers) {
    const Ipv4 gateway = GatewayOf(peer.subnet);
    absl::StrAppend(&commands, "neighbor replace ", gateway.Text(), " lladdr ", gateway.Mac(),
                    " dev ", TunnelOf(Mode::kVxlan), " nud permanent\n");
  }
  return commands;
}

std::string ForwardingCommands(const Plan& plan) {
  std::string commands;
  for (const Peer& peer : plan.peers) {
    absl::StrAppend(&commands, "fdb replace ", GatewayOf(peer.subnet).Mac(), " dev ",
                    TunnelOf(Mode::kVxlan), " dst ", peer.address.Text(), "\n");
  }
  return commands;
}

std::string WireguardConfig(const Plan& plan, const std::string& private_key) {
  const int port = TunnelPort(Mode::kWireguard);
  std::string text =
      absl::StrCat("[Interface]\nPrivateKey = ", private_key, "\nListenPort = ", port, "\n");
  for (const Peer& peer : plan.peers) {
    if (peer.public_key.empty()) continue;
    absl::StrAppend(&text, "[Peer]\nPublicKey = ", peer.public_key,
                    "\nEndpoint = ", peer.address.Text(), ":", port,
                    "\nAllowedIPs = ", peer.subnet.Text(), "\n");
  }
  return text;
}

}  // namespace stele::fleet::network
