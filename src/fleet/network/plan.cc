#include "src/fleet/network/plan.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/traffic_ports.h"

namespace stele::fleet::network {
namespace {

HostPort HostPortOf(const Port& port) {
  return {port.protocol == "udp" ? Protocol::kUdp : Protocol::kTcp, port.host};
}

struct Instance {
  Ipv4 address;
  const Endpoint* endpoint = nullptr;
  bool is_ready = false;
  bool is_local = false;
};

struct Service {
  const NetworkJob* job = nullptr;
  Ipv4 address;
  std::vector<Instance> instances = {};
};

// The port on which the instance serves what `domain` has at the port in `field`.
int64_t OwnPort(const Endpoint& endpoint, const Domain& domain, int64_t Domain::*field) {
  const auto own = std::ranges::find(endpoint.routes, domain.name, &Domain::name);
  const bool has_other = own != endpoint.routes.end() && (*own).*field != 0 &&
                         !PortsOfDomains(endpoint.routes).contains(domain.*field);
  return has_other ? (*own).*field : domain.*field;
}

// The proxy follows the packet rules with a delay, so it turns to a new port only once a ready
// instance has it.
Target ProxyTarget(const Service& service, const Domain& domain, int64_t Domain::*field) {
  int64_t port = domain.*field;
  for (const Instance& each : service.instances) {
    if (!each.is_ready) continue;
    port = OwnPort(*each.endpoint, domain, field);
    if (port == domain.*field) break;
  }
  return {service.address, port};
}

// The domains and the ports on all hosts that the job asks for.
std::set<std::string> ClaimsOf(const Service& service) {
  std::set<std::string> names;
  for (const Domain& domain : service.job->domains) names.insert(domain.name);
  for (const Instance& each : service.instances) {
    for (const Port& port : each.endpoint->ports) {
      if (IsIngressPort(port)) names.insert(absl::StrCat(port.host, "/", port.protocol));
    }
  }
  return names;
}

// Keeps the targets that were offered with the highest rank.
struct Choice {
  void Offer(int offered_rank, Target target) {
    if (offered_rank > rank) *this = {offered_rank, {}};
    if (offered_rank == rank) targets.push_back(target);
  }

  int rank = -1;
  std::vector<Target> targets = {};
};

// While versions disagree on the port of a domain, each of those ports leads to every instance's
// own.
void MapMovedDomains(const Service& service, std::map<HostPort, Choice>& mapped) {
  std::vector<Domain> domains = service.job->domains;
  for (const Instance& each : service.instances) {
    for (const Domain& route : each.endpoint->routes) {
      if (!std::ranges::contains(domains, route)) domains.push_back(route);
    }
  }
  for (const Domain& domain : domains) {
    for (const auto field : {&Domain::port, &Domain::tls_port}) {
      Choice choice;
      for (const Instance& each : service.instances) {
        choice.Offer(each.is_ready, {each.address, OwnPort(*each.endpoint, domain, field)});
      }
      const bool is_moved = std::ranges::count(choice.targets, domain.*field, &Target::second) <
                            std::ssize(choice.targets);
      if (is_moved && domain.*field != 0) mapped[{Protocol::kTcp, domain.*field}] = choice;
    }
  }
}

// One rule serves all ports that keep their number and have the same targets.
void AddSpreads(Ipv4 address, const std::map<HostPort, Choice>& choices,
                std::vector<Spread>& spreads) {
  std::map<std::pair<Protocol, std::vector<Target>>, std::set<int64_t>> grouped;
  for (const auto& [port, choice] : choices) {
    std::vector<Target> targets = choice.targets;
    if (std::ranges::count(targets, port.second, &Target::second) == std::ssize(targets)) {
      for (Target& target : targets) target.second = 0;
    }
    grouped[{port.first, std::move(targets)}].insert(port.second);
  }
  for (const auto& [key, ports] : grouped) {
    spreads.push_back({address, key.first, ports, key.second});
  }
}

// The published ports that stand for another port of the container.
std::map<HostPort, int64_t> MappedPorts(const Endpoint& endpoint) {
  std::map<HostPort, int64_t> mapped;
  for (const Port& port : endpoint.ports) {
    if (port.host != 0) mapped.emplace(HostPortOf(port), port.container);
  }
  for (const Port& port : endpoint.ports) mapped.erase({HostPortOf(port).first, port.container});
  return mapped;
}

class Planner {
 public:
  Planner(const View& view, const Situation& situation)
      : view_(view),
        situation_(situation),
        endpoints_(ValidEndpoints(view)),
        plan_{*view.settings, situation.subnet, situation.mtu, !view.jobs.empty()} {}

  Plan Make() && {
    if (!plan_.is_active) return std::move(plan_);
    AddPeers();
    Collect();
    PlaceProbe();
    AddTlsSettings();
    for (const auto& [number, service] : services_) AddSites(service);
    for (const auto& [number, service] : services_) AddIngressPorts(service);
    for (const auto& [number, service] : services_) {
      if (AddCrossing(service) || IsNeeded(service)) AddService(service);
    }
    for (std::vector<Site>* sites : {&plan_.http_sites, &plan_.tls_sites}) {
      std::ranges::stable_sort(*sites, std::greater(), [](const Site& site) {
        return std::pair(!site.name.empty() && site.name[0] != '*', site.name.size());
      });
    }
    return std::move(plan_);
  }

 private:
  void AddPeers() {
    for (const auto& [first, stored] : view_.claims) {
      const Claim& claim = stored.claim;
      if (claim.host.empty() || first == plan_.subnet.first ||
          !IsHostSubnet(plan_.settings.range, first)) {
        continue;
      }
      const Subnet subnet = {first, kHostLength};
      if (const std::string vital = VitalIn(situation_.vital, subnet); !vital.empty()) {
        plan_.faults.push_back({fault::kOverlap,
                                absl::StrCat("the containers of ", claim.host,
                                             " are unreachable, because their subnet ",
                                             subnet.Text(), " would hide ", vital),
                                claim.host});
        continue;
      }
      // The claim of an agent that has ended may name an address that an instance has now.
      const bool has_probe = claim.probe && subnet.Contains(claim.probe->address) &&
                             !endpoints_.contains(claim.probe->address);
      plan_.peers.push_back({subnet, claim.address, std::min(claim.mtu, plan_.mtu),
                             claim.public_key, claim.host, has_probe ? claim.probe : std::nullopt});
    }
  }

  void PlaceProbe() {
    for (uint32_t last = 254; last >= 2 && !plan_.probe; --last) {
      if (!plan_.containers.contains(plan_.subnet.At(last))) plan_.probe = plan_.subnet.At(last);
    }
  }

  void Unserved(const Service& service, const std::string& why) {
    plan_.faults.push_back({.kind = fault::kPort, .detail = why, .job = service.job->name});
  }

  void Collect() {
    std::map<std::string, std::vector<Instance>> by_job;
    std::map<std::string, std::set<Ipv4>> members;
    for (const auto& [address, endpoint] : endpoints_) {
      // Its traffic would go to a machine of the other network.
      if (!VitalIn(situation_.vital, {{address.bits / 256 * 256}, kHostLength}).empty()) continue;
      const bool is_local = plan_.subnet.Contains(address);
      by_job[endpoint->job].push_back(
          {address, endpoint, situation_.ready.contains(endpoint->id), is_local});
      for (const Attachment& each : endpoint->networks) {
        members[each.network].insert(address);
        if (is_local) local_networks_.insert(each.network);
      }
      if (is_local) plan_.containers.insert(address);
      if (is_local && !ReachesOutside(*endpoint)) plan_.internal.insert(address);
    }
    for (const std::string& name : local_networks_) plan_.networks.insert(members[name]);
    for (const auto& [name, job] : view_.jobs) {
      services_.emplace(job.number, Service{&job, VirtualAddress(plan_.settings.range, job),
                                            std::move(by_job[name])});
    }
  }

  // Whether anything on this host may use its virtual address.
  bool IsNeeded(const Service& service) const {
    const auto is_here = [this](const Attachment& each) {
      return local_networks_.contains(each.network);
    };
    return proxied_.contains(service.address) ||
           std::ranges::any_of(service.job->networks, is_here) ||
           std::ranges::any_of(service.instances, [&](const Instance& each) {
             return std::ranges::any_of(each.endpoint->networks, is_here);
           });
  }

  // False if the job's name gives no container of this host its virtual address across networks.
  bool AddCrossing(const Service& service) {
    Crossing crossing = {service.address, {}, {}};
    bool is_published = false;
    for (const Instance& each : service.instances) {
      const std::map<HostPort, int64_t> mapped = MappedPorts(*each.endpoint);
      for (const Port& port : each.endpoint->ports) {
        is_published = is_published || !port.unpublished;
        const auto found = mapped.find(HostPortOf(port));
        const int64_t reached = found == mapped.end() ? port.host : found->second;
        const bool is_private = port.address.starts_with("127.") || port.address == "::1";
        if (reached == port.container && !is_private) crossing.ports.insert(HostPortOf(port));
      }
    }
    if (!is_published) return false;
    crossing.callers = plan_.containers;
    std::erase_if(crossing.callers, [&](Ipv4 address) {
      return plan_.internal.contains(address) ||
             SharesNetwork(*endpoints_.at(address), service.job->networks);
    });
    if (!crossing.callers.empty()) plan_.crossings.push_back(crossing);
    return !crossing.callers.empty();
  }

  void AddService(const Service& service) {
    Choice any_port;
    std::map<HostPort, Choice> mapped;
    for (const Instance& each : service.instances) {
      any_port.Offer(each.is_ready, {each.address, 0});
      for (const auto& [port, container] : MappedPorts(*each.endpoint)) {
        mapped[port].Offer(each.is_ready, {each.address, container});
      }
    }
    // A version that is not ready yet must not take a port from the one that is.
    std::erase_if(mapped, [&](const auto& each) { return each.second.rank < any_port.rank; });
    MapMovedDomains(service, mapped);
    AddSpreads(service.address, mapped, plan_.services);
    if (any_port.targets.empty()) {
      plan_.empty_services.insert(service.address);
    } else {
      plan_.services.push_back({.address = service.address, .targets = any_port.targets});
    }
  }

  void AddTlsSettings() {
    const TlsRecords& tls = view_.tls;
    for (const auto& [domain, order] : tls.orders) plan_.challenges[domain] = order.thumbprint;
    plan_.guards_headers = tls.settings || !tls.certificates.empty();
    if (!tls.settings) return;
    for (const std::string& proxy : tls.settings->trusted_proxies) {
      plan_.trusted_proxies.push_back(Subnet::Parse(proxy).value_or(Subnet()));
    }
    plan_.expects_proxy_protocol = tls.settings->proxy_protocol;
  }

  // Empty if this host serves the domain only with HTTP.
  std::string UsableCertificate(const Domain& domain, const Service& service,
                                const std::string& what) {
    const Certificate* certificate =
        WantsCertificate(domain) ? view_.tls.CertificateFor(domain.name) : nullptr;
    if (certificate == nullptr || !IsFree({Protocol::kTcp, kTlsPort}, service, what)) return "";
    std::string file = CertificateFileOf(*certificate);
    const auto problem = situation_.unusable_certificates.find(file);
    if (problem == situation_.unusable_certificates.end()) return file;
    Unserved(
        service,
        absl::StrCat(what, " has no HTTPS on this host, because its certificate cannot be used (",
                     problem->second,
                     "); the agent needs the fleet's --secret-key, and room on its disk"));
    return "";
  }

  void AddSites(const Service& service) {
    for (const Domain& domain : service.job->domains) {
      const std::string what = absl::StrCat("domain ", domain.name, " of ", service.job->name);
      if (!situation_.has_proxy) {
        Unserved(service, what + " is not served on this host; install haproxy");
      } else if (Take(domain.name, service, what)) {
        if (domain.port != 0) {
          const Site site = {domain.name, ProxyTarget(service, domain, &Domain::port),
                             UsableCertificate(domain, service, what)};
          AddSite(service, kHttpPort, site, what);
          if (site.EndsTls()) AddSite(service, kTlsPort, site, what);
        }
        if (domain.tls_port != 0) {
          AddSite(service, kTlsPort, {domain.name, ProxyTarget(service, domain, &Domain::tls_port)},
                  what);
        }
      }
    }
  }

  void AddSite(const Service& service, int64_t port, Site site, const std::string& what) {
    if (!IsFree({Protocol::kTcp, port}, service, what)) return;
    proxied_.insert(site.target.first);
    (port == kHttpPort ? plan_.http_sites : plan_.tls_sites).push_back(std::move(site));
  }

  void AddIngressPorts(const Service& service) {
    std::map<HostPort, Choice> choices;
    for (const Instance& each : service.instances) {
      const int rank = each.is_ready ? 1 + each.is_local : 0;
      for (const Port& port : each.endpoint->ports) {
        if (IsIngressPort(port)) {
          choices[HostPortOf(port)].Offer(rank, {each.address, port.container});
        }
      }
    }
    std::map<HostPort, Choice> direct;
    for (auto& [port, choice] : choices) {
      const std::string name = absl::StrCat(port.second, "/", ProtocolName(port.first));
      const std::string what = absl::StrCat("port ", name, " of ", service.job->name);
      if (!Take(name, service, what) || !IsFree(port, service, what)) continue;
      if (IsProxied(port)) {
        AddSite(service, port.second, {"", {service.address, choice.targets.front().second}}, what);
      } else {
        direct[port] = std::move(choice);
      }
    }
    AddSpreads({}, direct, plan_.ingress_ports);
  }

  bool IsProxied(const HostPort& port) const {
    return (port == HostPort(Protocol::kTcp, kHttpPort) && !plan_.http_sites.empty()) ||
           (port == HostPort(Protocol::kTcp, kTlsPort) && !plan_.tls_sites.empty());
  }

  bool IsFree(const HostPort& port, const Service& service, const std::string& what) {
    if (!situation_.held.contains(port)) return true;
    Unserved(service,
             absl::StrCat(what, " is not served on this host, because another program has port ",
                          port.second, "; stop that program, or use the other hosts"));
    return false;
  }

  // A renamed service runs beside its predecessor until it is ready.
  bool LeavesToSibling(const std::string& name, const Service& service) const {
    const auto is_ready = [](const Service& each) {
      return std::ranges::any_of(each.instances, &Instance::is_ready);
    };
    return !is_ready(service) && std::ranges::any_of(services_, [&](const auto& each) {
      const Service& other = each.second;
      return other.job->project == service.job->project && is_ready(other) &&
             ClaimsOf(other).contains(name);
    });
  }

  // A domain or a port goes to the job with the lowest number.
  bool Take(const std::string& name, const Service& service, const std::string& what) {
    if (LeavesToSibling(name, service)) return false;
    const std::string& owner = owners_.emplace(name, service.job->name).first->second;
    if (owner == service.job->name) return true;
    Unserved(service, absl::StrCat(what, " is not served, because ", owner,
                                   " has it; change one of the two"));
    return false;
  }

  const View& view_;
  const Situation& situation_;
  const std::map<Ipv4, const Endpoint*> endpoints_;
  Plan plan_;
  std::map<int64_t, Service> services_;  // by number
  std::set<std::string> local_networks_;
  std::set<Ipv4> proxied_;
  std::map<std::string, std::string> owners_;
};

}  // namespace

std::string CertificateFileOf(const Certificate& certificate) {
  return Sha256Hex(certificate.chain) + ".pem";
}

std::set<HostPort> WantedPorts(const View& view) {
  std::set<HostPort> ports;
  for (const auto& [id, endpoint] : view.endpoints) {
    for (const Port& port : endpoint.ports) {
      if (IsIngressPort(port)) ports.insert(HostPortOf(port));
    }
  }
  for (const auto& [name, job] : view.jobs) {
    for (const Domain& domain : job.domains) {
      if (domain.port != 0) ports.emplace(Protocol::kTcp, kHttpPort);
      const bool ends_tls =
          WantsCertificate(domain) && view.tls.CertificateFor(domain.name) != nullptr;
      if (domain.tls_port != 0 || ends_tls) ports.emplace(Protocol::kTcp, kTlsPort);
    }
  }
  return ports;
}

std::vector<Subnet> UsedSubnets(const Plan& plan) {
  std::vector<Subnet> used = {VirtualAddresses(plan.settings.range), plan.subnet};
  for (const Peer& peer : plan.peers) used.push_back(peer.subnet);
  return used;
}

Plan MakePlan(const View& view, const Situation& situation) {
  return Planner(view, situation).Make();
}

}  // namespace stele::fleet::network
