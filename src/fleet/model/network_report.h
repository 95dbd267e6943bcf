// What an agent's tests of the container network have found. It is part of the host's record, so it
// ends with the agent's lease.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace stele::fleet {

// The kinds of faults. They are strings, so that a later release can add one without making the
// host's record unreadable.
namespace fault {
inline constexpr char kDns[] = "dns";                // containers cannot reach the DNS server
inline constexpr char kForwarding[] = "forwarding";  // no traffic between the host's containers
inline constexpr char kIngress[] = "ingress";        // no traffic from outside to containers
inline constexpr char kTunnel[] = "tunnel";          // nothing reaches the peer's containers
inline constexpr char kSilent[] = "silent";          // the same, for less than a lease's TTL
inline constexpr char kFiltered[] = "filtered";      // only some protocols reach them
inline constexpr char kMtu[] = "mtu";                // only small packets reach them
inline constexpr char kProxyPort[] = "proxy-port";   // the firewall restricts port 80 or 443
inline constexpr char kPort[] = "port";              // a published port or a domain is not served
inline constexpr char kOverlap[] = "overlap";        // another network uses the fleet's addresses
inline constexpr char kUntested[] = "untested";      // the probes cannot be set up
}  // namespace fault

// The Host::network_problem of an agent that removes the network. Its instances must leave it.
inline constexpr char kNetworkIsOff[] = "the agent has --network=off";

struct NetworkFault {
  std::string kind;
  std::string detail = {};      // protocols, the MTU that works, a port, or a sentence
  std::string peer = {};        // the host at the other end, if there is one
  std::string peer_probe = {};  // the fault holds only while the peer reports this probe
  std::string job = {};         // if only one is concerned

  bool operator==(const NetworkFault&) const = default;
};

struct NetworkReport {
  bool tests = false;      // false for an agent that cannot have the network
  bool is_tested = false;  // the faults are the result of a test
  int64_t request = 0;     // the revision of the last request for a test that is answered
  std::string probe = {};  // identifies the probe among the host's containers, if there is one
  int64_t tunnel_port = 0;
  // `ufw`, `firewalld`, `iptables`, or `HOOK FAMILY TABLE CHAIN` for a chain of nftables.
  std::vector<std::string> firewalls = {};
  std::vector<NetworkFault> faults = {};
  int64_t tls_revision = 0;  // the proxy follows the records of HTTPS up to this revision
  // The keys of those records that only an operator can write again, without their prefix.
  std::vector<std::string> tls_records = {};
  bool has_lego = false;

  bool operator==(const NetworkReport&) const = default;
};

}  // namespace stele::fleet
