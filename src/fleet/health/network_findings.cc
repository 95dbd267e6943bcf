#include "src/fleet/health/network_findings.h"

#include <algorithm>
#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/fleet/health/firewall_commands.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

constexpr char kNoNetwork[] = "no-network";
constexpr char kOffNetwork[] = "off-network";

bool IsMeantToRun(const Instance& instance) {
  return instance.assignment && !instance.assignment->finished && !instance.assignment->stop;
}

bool UsesNetwork(const Instance& instance) {
  return IsMeantToRun(instance) && !instance.assignment->address.empty();
}

std::set<std::string> NeighborsOf(const FleetState& state, const std::string& job) {
  std::set<std::string> networks;
  for (const auto& [name, instance] : state.instances) {
    if (!IsMeantToRun(instance) || instance.assignment->job != job) continue;
    const ContainerSpec& spec = instance.assignment->container;
    for (const Attachment& each : spec.networks) networks.insert(each.network);
  }
  std::set<std::string> neighbors;
  if (networks.empty()) return neighbors;
  for (const auto& [name, instance] : state.instances) {
    if (!IsMeantToRun(instance) || instance.assignment->job == job) continue;
    for (const Attachment& each : instance.assignment->container.networks) {
      if (networks.contains(each.network)) neighbors.insert(instance.assignment->job);
    }
  }
  return neighbors;
}

// Instances get no address if they are placed while no host has a network.
std::map<std::string, const Host*> JobsOffNetwork(const FleetState& state) {
  const bool is_off_everywhere = std::ranges::all_of(state.hosts, [](const auto& each) {
    return !each.second.host || each.second.host->network_problem == kNetworkIsOff;
  });
  std::map<std::string, const Host*> jobs;
  if (is_off_everywhere) return jobs;
  for (const auto& [name, instance] : state.instances) {
    if (!IsMeantToRun(instance) || UsesNetwork(instance)) continue;
    const Host* host = HostNamed(state, name.second);
    if (host == nullptr || host->network_problem.empty() ||
        instance.assignment->container.networks.empty()) {
      continue;
    }
    const Host*& worst = jobs[instance.assignment->job];
    if (worst == nullptr || worst->network_problem == kNetworkIsOff) worst = host;
  }
  return jobs;
}

bool WantsDomains(const FleetState& state, const std::string& job) {
  const Job* found = JobNamed(state, job);
  return found != nullptr && !found->current.spec.domains.empty();
}

Findings AboutJobsOffNetwork(const FleetState& state) {
  Findings findings;
  for (const auto& [job, host] : JobsOffNetwork(state)) {
    std::set<std::string> missed = NeighborsOf(state, job);
    if (WantsDomains(state, job)) missed.insert("its domains");
    if (missed.empty()) continue;
    findings.push_back(
        {kOffNetwork,
         job,
         absl::StrCat(job, " is cut off from ", absl::StrJoin(missed, ", "), ", because ",
                      host->name, " has no container network: ", host->network_problem),
         "correct that, or move the job; if it needs no network, give the agent --network=off",
         host->network_problem != kNetworkIsOff,
         {host->name},
         job});
  }
  return findings;
}

std::string CommandLine(const Host& host, const std::string& command) {
  return command.empty() ? "" : absl::StrCat("\non ", host.name, ": ", command);
}

std::string ForwardingLine(const Host& host) {
  return CommandLine(host, OpenForwardingCommand(host.network.firewalls));
}

std::string TunnelLine(const Host& host) {
  return CommandLine(host, OpenTunnelCommand(host.network.firewalls, host.network.tunnel_port));
}

std::string Protocols(const NetworkFault& found) {
  return absl::StrReplaceAll(found.detail, {{"tcp", "TCP"}, {"udp", "UDP"}});
}

Finding AboutPeer(const Host& host, const Host& peer, const NetworkFault& found) {
  Finding finding = {found.kind, host.name, "", "", true, {host.name, peer.name}};
  const std::string path = absl::StrCat(" from ", host.name, " to the containers of ", peer.name);
  const std::string forwarding = ForwardingLine(host) + ForwardingLine(peer);
  if (found.kind == fault::kMtu) {
    finding.text = "large packets are lost on the way" + path;
    finding.fix = "restart the agent of one of the two with --network-mtu=" + found.detail;
  } else if (found.kind == fault::kTunnel || found.kind == fault::kSilent) {
    finding.is_problem = found.kind == fault::kTunnel;
    finding.text = absl::StrCat("no traffic passes", path,
                                finding.is_problem ? "" : ", which may just have failed");
    finding.fix = absl::StrCat(
        "allow UDP port ", host.network.tunnel_port, " between ", host.address, " and ",
        peer.address, " in both directions, also in a cloud's firewall, and allow forwarding",
        TunnelLine(host), TunnelLine(peer), forwarding);
  } else {
    finding.text = found.kind == fault::kIngress
                       ? "published ports are not forwarded" + path
                       : absl::StrCat("no ", Protocols(found), " traffic passes", path);
    finding.fix = "allow forwarding from and to stelenet* on both hosts" + forwarding;
  }
  return finding;
}

std::string ProxyPortLines(const Host& host, const std::string& ports) {
  std::string lines;
  for (const absl::string_view word : absl::StrSplit(ports, ' ')) {
    if (int64_t port = 0; absl::SimpleAtoi(word, &port)) {
      lines += CommandLine(host, OpenTcpPortCommand(host.network.firewalls, port));
    }
  }
  return lines;
}

Finding AboutHost(const Host& host, const NetworkFault& found) {
  const std::string& name = host.name;
  Finding finding = {found.kind,
                     name,
                     absl::StrCat("on ", name, ", ", found.detail),
                     "see the agent's log",
                     true,
                     {name},
                     found.job};
  if (found.kind == fault::kDns) {
    finding.text = absl::StrCat("the containers of ", name, " cannot reach its DNS server over ",
                                Protocols(found));
    finding.fix =
        "allow port 53 from stelenet0" + CommandLine(host, OpenDnsCommand(host.network.firewalls));
  } else if (found.kind == fault::kForwarding || found.kind == fault::kIngress) {
    finding.text = absl::StrCat(
        name, " does not forward ", Protocols(found),
        found.kind == fault::kIngress ? " from published ports to" : " between", " its containers");
    finding.fix = "allow forwarding from and to stelenet*" + ForwardingLine(host);
  } else if (found.kind == fault::kProxyPort) {
    finding.is_problem = false;
    finding.text = absl::StrCat("the firewall of ", name,
                                " keeps clients from the domains at port ", found.detail);
    finding.fix = "open it, unless your clients have a rule of their own" +
                  ProxyPortLines(host, found.detail);
  } else if (found.kind == fault::kOverlap) {
    finding.fix = "give the other network or the fleet another range (fleet/network_tests.md)";
    if (!found.peer.empty()) finding.hosts.push_back(found.peer);
  } else if (found.kind == fault::kUntested) {
    finding.is_problem = false;
    finding.text = absl::StrCat("the network of ", name, " is not tested: ", found.detail);
  }
  return finding;
}

Finding AboutMissingNetwork(const FleetState& state, const Host& host) {
  const bool is_needed = std::ranges::any_of(state.instances, [&host](const auto& each) {
    return each.first.second == host.name && UsesNetwork(each.second);
  });
  return {kNoNetwork,
          host.name,
          absl::StrCat(host.name, " has no container network: ", host.network_problem),
          is_needed ? "correct that, or move its instances: stele fleet drain " + host.name
                    : "correct that if the host should run services of Compose files",
          is_needed || host.network.tests,
          is_needed ? Strings{host.name} : Strings()};
}

// Most hosts say the same about a port, so they share one finding.
Finding AboutPort(const std::string& job, const std::string& detail, const Strings& hosts) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(detail, absl::MaxSplits("; ", 1));
  return {fault::kPort,
          job.empty() ? hosts.front() : job,
          absl::StrCat("on ", absl::StrJoin(hosts, ", "), ", ",
                       absl::StrReplaceAll(parts.first, {{" on this host", ""}})),
          parts.second.empty() ? "see the agent's log" : parts.second,
          true,
          hosts,
          job};
}

bool CutsPath(const Finding& finding, const Reach& reach) {
  const std::string& from = finding.hosts.front();
  const std::string& to = finding.hosts.back();
  if (reach.ingress.contains(from) && reach.own.contains(to)) return true;
  return finding.kind != fault::kIngress &&
         ((reach.own.contains(from) && reach.partners.contains(to)) ||
          (reach.partners.contains(from) && reach.own.contains(to)));
}

}  // namespace

Findings NetworkFindings(const FleetState& state) {
  Findings findings = AboutJobsOffNetwork(state);
  std::map<std::pair<std::string, std::string>, Strings> ports;
  for (const auto& [name, stored] : state.hosts) {
    if (!stored.host || state.network_jobs.empty()) continue;
    const Host& host = *stored.host;
    if (!host.network_problem.empty()) findings.push_back(AboutMissingNetwork(state, host));
    for (const NetworkFault& found : host.network.faults) {
      const Host* peer = HostNamed(state, found.peer);
      if (found.kind == fault::kPort) {
        ports[{found.job, found.detail}].push_back(name);
      } else if (found.peer_probe.empty()) {
        findings.push_back(AboutHost(host, found));
      } else if (peer != nullptr && peer->network.probe == found.peer_probe) {
        findings.push_back(AboutPeer(host, *peer, found));
      }
    }
  }
  for (const auto& [what, hosts] : ports) {
    findings.push_back(AboutPort(what.first, what.second, hosts));
  }
  return findings;
}

Reach ReachOf(const FleetState& state, const std::string& job) {
  Reach reach = {.job = job, .neighbors = NeighborsOf(state, job)};
  std::set<std::string> networks;
  bool is_published = false;
  for (const auto& [name, instance] : state.instances) {
    if (!UsesNetwork(instance) || instance.assignment->job != job) continue;
    const ContainerSpec& spec = instance.assignment->container;
    reach.own.insert(name.second);
    for (const Attachment& each : spec.networks) networks.insert(each.network);
    is_published = is_published || std::ranges::any_of(spec.ports, IsIngressPort);
  }
  if (reach.own.empty()) {
    reach.has_domains = WantsDomains(state, job);
    return reach;
  }
  for (const auto& [name, instance] : state.instances) {
    if (!UsesNetwork(instance)) continue;
    for (const Attachment& each : instance.assignment->container.networks) {
      if (networks.contains(each.network)) reach.partners.insert(name.second);
    }
  }
  const auto record = state.network_jobs.find(job);
  reach.has_domains = record != state.network_jobs.end() && !record->second.domains.empty();
  for (const auto& [name, stored] : state.hosts) {
    const bool serves = stored.host && !stored.host->subnet.empty() && !state.drains.contains(name);
    if (serves && (is_published || reach.has_domains)) reach.ingress.insert(name);
  }
  return reach;
}

Impact ImpactOf(const Finding& finding, const Reach& reach) {
  if (finding.kind == kOffNetwork) {
    if (finding.job != reach.job && !reach.neighbors.contains(finding.job)) return Impact::kNone;
    // Services may never call each other, but a domain cannot work without the network.
    const bool loses_domains = finding.job == reach.job && reach.has_domains;
    return finding.is_problem && loses_domains ? Impact::kBroken : Impact::kWarning;
  }
  if (finding.hosts.empty() || reach.own.empty()) return Impact::kNone;
  if (finding.kind == fault::kPort) {
    if (finding.job.empty() ? !reach.has_domains : finding.job != reach.job) return Impact::kNone;
    const auto fails = [&finding](const std::string& host) { return IsAmong(host, finding.hosts); };
    return std::ranges::all_of(reach.ingress, fails) ? Impact::kBroken : Impact::kWarning;
  }
  if (finding.kind == fault::kProxyPort) {
    return reach.has_domains ? Impact::kWarning : Impact::kNone;
  }
  if (!CutsPath(finding, reach)) return Impact::kNone;
  // The probes tell whether a route that overlaps does the containers any harm.
  const bool is_route = finding.kind == fault::kOverlap && finding.hosts.size() == 1;
  return is_route || finding.kind == fault::kUntested ? Impact::kWarning : Impact::kBroken;
}

}  // namespace stele::fleet
