// Which packets the probes send, and what it means when some get no answer. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "src/fleet/model/network_report.h"
#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

// One probe is attached like a container, and one like a client outside the host.
enum class Origin { kInside, kOutside };

// A TCP connection that must be accepted, or a datagram that must be answered.
struct Check {
  NetworkFault fault;  // what its failure means, taken by itself
  Origin origin = Origin::kInside;
  Protocol protocol = Protocol::kTcp;
  Target target = {};
  int64_t packet_bytes = 0;  // of a datagram with its headers; 0: the smallest
  bool has_passed = false;

  bool operator==(const Check&) const = default;
};

using Checks = std::vector<Check>;

// Whether clients outside the fleet use the host. Only then is there a probe outside.
bool HasIngress(const Plan& plan);

// Those whose packets stay on this host.
Checks LocalChecks(const Plan& plan, Ipv4 dns_server);
std::vector<NetworkFault> LocalFaults(const Checks& checks);

// Empty if one of the two hosts has no probe.
Checks PeerChecks(const Plan& plan, const Peer& peer);
// If only the largest of a peer's packets was lost, those that find the size which passes.
Checks SmallerPackets(const Checks& checks);
// From one peer's checks, followed by their SmallerPackets.
std::optional<NetworkFault> PeerFault(const Checks& checks);

}  // namespace stele::fleet::network
