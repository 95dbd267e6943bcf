#include "src/fleet/network/checks.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace stele::fleet::network {

bool HasIngress(const Plan& plan) {
  return !plan.ingress_ports.empty() || !plan.http_sites.empty() || !plan.tls_sites.empty();
}

Checks LocalChecks(const Plan& plan, Ipv4 dns_server) {
  Checks checks;
  for (const Protocol protocol : {Protocol::kTcp, Protocol::kUdp}) {
    if (!plan.probe) break;
    const auto add = [&](const char* kind, Origin origin, Target target) {
      checks.push_back({{kind, ProtocolName(protocol)}, origin, protocol, target});
    };
    add(fault::kDns, Origin::kInside, {dns_server, 53});
    add(fault::kForwarding, Origin::kInside, {ProbeService(plan.settings.range), kProbePort});
    if (std::ranges::contains(plan.ingress_ports, protocol, &Spread::protocol)) {
      add(fault::kIngress, Origin::kOutside, {*plan.probe, kPublishedProbePort});
    }
  }
  for (const int64_t port : {kHttpPort, kTlsPort}) {
    if ((port == kHttpPort ? plan.http_sites : plan.tls_sites).empty()) continue;
    checks.push_back({.fault = {fault::kProxyPort, absl::StrCat(port)},
                      .origin = Origin::kOutside,
                      .target = {GatewayOf(plan.subnet), port}});
  }
  return checks;
}

std::vector<NetworkFault> LocalFaults(const Checks& checks) {
  std::vector<NetworkFault> faults;
  for (const Check& check : checks) {
    if (check.has_passed) continue;
    const auto known = std::ranges::find(faults, check.fault.kind, &NetworkFault::kind);
    if (known == faults.end()) {
      faults.push_back(check.fault);
    } else {
      absl::StrAppend(&known->detail, " and ", check.fault.detail);
    }
  }
  return faults;
}

Checks PeerChecks(const Plan& plan, const Peer& peer) {
  Checks checks;
  if (!peer.probe || (!plan.probe && !HasIngress(plan))) return checks;
  const auto add = [&](const char* kind, Origin origin, Protocol protocol, int64_t bytes) {
    const NetworkFault meaning = {kind, ProtocolName(protocol), peer.host, peer.probe->id};
    const int64_t port = origin == Origin::kInside ? kProbePort : kPublishedProbePort;
    checks.push_back({meaning, origin, protocol, {peer.probe->address, port}, bytes});
  };
  const Origin origin = plan.probe ? Origin::kInside : Origin::kOutside;
  add(fault::kFiltered, origin, Protocol::kTcp, 0);
  add(fault::kFiltered, origin, Protocol::kUdp, 0);
  add(fault::kMtu, origin, Protocol::kUdp, peer.mtu);
  if (plan.probe && !plan.ingress_ports.empty()) {
    add(fault::kIngress, Origin::kOutside, plan.ingress_ports.front().protocol, 0);
  }
  return checks;
}

Checks SmallerPackets(const Checks& checks) {
  Checks smaller;
  const auto failed = std::ranges::find(checks, false, &Check::has_passed);
  if (failed == checks.end() || failed->fault.kind != fault::kMtu) return smaller;
  // The MTUs of common links and VPNs.
  for (const int64_t mtu : {1500, 1450, 1420, 1400, 1350, 1280, 1200, 1000, 656}) {
    if (mtu - kTunnelOverhead >= failed->packet_bytes) continue;
    smaller.emplace_back(*failed).packet_bytes = mtu - kTunnelOverhead;
  }
  return smaller;
}

std::optional<NetworkFault> PeerFault(const Checks& checks) {
  const auto failed = std::ranges::find(checks, false, &Check::has_passed);
  if (failed == checks.end()) return std::nullopt;
  NetworkFault found = failed->fault;
  // A peer that has yet to learn of this host's probe admits only the one outside.
  const auto shows_tunnel = [](const Check& each) {
    return each.has_passed && each.fault.kind != fault::kIngress;
  };
  if (std::ranges::none_of(checks, shows_tunnel)) {
    found.kind = fault::kTunnel;
    found.detail.clear();
  } else if (found.kind == fault::kMtu) {
    int64_t largest = kMinMtu;
    for (const Check& check : checks) {
      if (check.has_passed) largest = std::max(largest, check.packet_bytes);
    }
    found.detail = absl::StrCat(largest + kTunnelOverhead);
  }
  return found;
}

}  // namespace stele::fleet::network
