// The addresses, devices and ports of the container network.
#pragma once

#include <cstdint>
#include <string>

#include "src/fleet/model/network.h"
#include "src/fleet/system/ipv4.h"

namespace stele::fleet::network {

enum class Mode { kVxlan, kWireguard };

inline Words NamesOf(Mode /*unused*/) { return {"vxlan", "wireguard"}; }
inline std::string ModeName(Mode mode) { return NamesOf(mode)[static_cast<size_t>(mode)]; }

// Clear of the defaults of podman, Docker and Kubernetes.
inline constexpr char kDefaultRange[] = "10.80.0.0/13";

// All names start with the first, so that one pattern matches them in rules.
inline constexpr char kDevicePrefix[] = "stelenet";
inline constexpr char kBridge[] = "stelenet0";
inline std::string TunnelOf(Mode mode) {
  return mode == Mode::kVxlan ? "stelenet-vx" : "stelenet-wg";
}

// Not the usual ports, which other tunnels on the host may have.
inline int TunnelPort(Mode mode) { return mode == Mode::kVxlan ? 2391 : 2392; }

// Enough for either mode, so that a change of the mode does not concern containers.
inline constexpr int64_t kTunnelOverhead = 80;
inline constexpr int64_t kMinMtu = 576;
inline constexpr int64_t kMaxMtu = 65000;

// A range starts with the virtual addresses. The rest is cut into the hosts' subnets.
inline constexpr int kVirtualLength = 20;
inline constexpr int kHostLength = 24;
static_assert(kMaxNetworkJobs < 1 << (32 - kVirtualLength));

inline Subnet VirtualAddresses(const Subnet& range) { return {range.first, kVirtualLength}; }
inline Ipv4 VirtualAddress(const Subnet& range, const NetworkJob& job) {
  return range.At(static_cast<uint32_t>(job.number));
}
// The host's own address, on both the bridge and the tunnel.
inline Ipv4 GatewayOf(const Subnet& subnet) { return subnet.At(1); }

}  // namespace stele::fleet::network
