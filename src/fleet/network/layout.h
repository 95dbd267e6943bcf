// The addresses, devices and ports of the container network.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "src/command/system/ipv4.h"
#include "src/fleet/model/network.h"

namespace stele::fleet::network {

enum class Mode { kVxlan, kWireguard };

inline Strings NamesOf(Mode /*unused*/) { return {"vxlan", "wireguard"}; }
inline std::string ModeName(Mode mode) { return NamesOf(mode)[static_cast<size_t>(mode)]; }

// Clear of the defaults of podman, Docker and Kubernetes.
inline constexpr char kDefaultRange[] = "10.80.0.0/13";

// All names start with the first, so that one pattern matches them in rules.
inline constexpr char kDevicePrefix[] = "stelenet";
inline constexpr char kBridge[] = "stelenet0";
inline std::string TunnelOf(Mode mode) {
  return mode == Mode::kVxlan ? "stelenet-vx" : "stelenet-wg";
}

// The host's ends of the probes' links. Rules for the pattern above must not match the second.
inline constexpr char kInsideProbe[] = "steleprobe0";
inline constexpr char kOutsideProbe[] = "steleprobe1";
inline bool IsOwnDevice(const std::string& name) {
  return name.starts_with(kDevicePrefix) || name == kOutsideProbe;
}

// Only in the probes' namespaces. The second is translated to the first, as a published port is.
inline constexpr int64_t kProbePort = 2393;
inline constexpr int64_t kPublishedProbePort = 2394;

// In the network's directory. It exists from the first setup until the network is removed.
inline constexpr char kSubnetFile[] = "subnet";

// Not the usual ports, which other tunnels on the host may have.
inline int TunnelPort(Mode mode) { return mode == Mode::kVxlan ? 2391 : 2392; }

// Enough for either mode, so that a change of the mode does not concern containers.
inline constexpr int64_t kTunnelOverhead = 80;
inline constexpr int64_t kMinMtu = 576;
inline constexpr int64_t kMaxMtu = 65000;

// A range starts with the virtual addresses. The rest is cut into the hosts' subnets.
inline constexpr int kVirtualLength = 20;
inline constexpr int kHostLength = 24;
static_assert(kMaxNetworkJobs + 3 < 1 << (32 - kVirtualLength));

inline Subnet VirtualAddresses(const Subnet& range) { return {range.first, kVirtualLength}; }
inline Ipv4 VirtualAddress(const Subnet& range, const NetworkJob& job) {
  return range.At(static_cast<uint32_t>(job.number));
}
// The host's own address, on both the bridge and the tunnel.
inline Ipv4 GatewayOf(const Subnet& subnet) { return subnet.At(1); }

// The probes use the virtual addresses after those of the jobs. None of these leaves its host.
inline Ipv4 ProbeService(const Subnet& range) { return range.At(kMaxNetworkJobs + 1); }
inline Ipv4 OutsideProbe(const Subnet& range) { return range.At(kMaxNetworkJobs + 2); }
inline Ipv4 OutsideGateway(const Subnet& range) { return range.At(kMaxNetworkJobs + 3); }

// Whether a route leads to addresses of the subnet. Short ones stand in for the default route.
inline bool Competes(const Subnet& route, const Subnet& subnet) {
  return route.length >= 8 && route.Overlaps(subnet);
}

// Addresses that the network must not take from the host, and what is there, such as `the store`.
using VitalAddresses = std::map<Ipv4, std::string>;

// Such as `the store at 10.82.0.5`; empty if the subnet has none.
inline std::string VitalIn(const VitalAddresses& vital, const Subnet& subnet) {
  const auto next = vital.lower_bound(subnet.first);
  if (next == vital.end() || !subnet.Contains(next->first)) return "";
  return next->second + " at " + next->first.Text();
}

}  // namespace stele::fleet::network
