#include "src/fleet/engine/container_network.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/command/system/files.h"
#include "src/command/system/ipv4.h"

namespace stele::fleet {
namespace {

constexpr char kResolvConf[] = "/etc/resolv.conf";

// As in the C library, the last `search` or `domain` line counts.
Strings SearchDomainsIn(const std::string& resolv_conf_text) {
  Strings domains;
  for (const absl::string_view line : absl::StrSplit(resolv_conf_text, '\n')) {
    const Strings words = absl::StrSplit(line.substr(0, line.find_first_of("#;")),
                                         absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.size() >= 2 && (words[0] == "search" || words[0] == "domain")) {
      domains.assign(words.begin() + 1, words.end());
    }
  }
  return domains;
}

Strings SearchDomains(const EngineOptions& options, const NetworkDefaults& defaults) {
  Strings domains = options.dns_search;
  if (domains.empty() && !defaults.dns_server.empty()) {
    domains = SearchDomainsIn(ContentOf(defaults.host_resolv_conf));
    std::erase(domains, defaults.dns_domain);
  }
  std::erase(domains, ".");
  if (!defaults.dns_server.empty()) domains.insert(domains.begin(), defaults.dns_domain);
  return domains;
}

std::string ResolverLine(const char* keyword, Strings words) {
  std::erase_if(words,
                [](const auto& word) { return !std::ranges::all_of(word, absl::ascii_isgraph); });
  return words.empty() ? "" : absl::StrCat(keyword, " ", absl::StrJoin(words, " "), "\n");
}

// Docker would put its own resolver first, which answers with the host names of other projects'
// containers. The job's servers become the agent's upstreams, because musl asks all servers at
// once.
void MountResolver(const Assignment& assignment, const NetworkDefaults& defaults, Json& host) {
  const ContainerSpec& spec = assignment.container;
  const std::string path = absl::StrCat(defaults.resolver_directory, "/", assignment.address);
  std::string upstreams;
  for (const std::string& server : spec.options.dns) {
    // The host's loopback is not the container's.
    if (!server.starts_with("127.") && server != "::1") {
      upstreams += ResolverLine("nameserver", {server});
    }
  }
  std::error_code ignored;
  std::filesystem::remove(path + ".upstreams", ignored);
  if (!upstreams.empty()) WriteAtomically(path + ".upstreams", upstreams).IgnoreError();
  if (std::ranges::contains(spec.mounts, kResolvConf, &Mount::target) ||
      std::ranges::contains(spec.files, kResolvConf, &FileSet::target)) {
    return;
  }
  std::filesystem::remove(path, ignored);  // the engine makes a directory of a missing file
  const std::string text = ResolverLine("nameserver", {defaults.dns_server}) +
                           ResolverLine("search", SearchDomains(spec.options, defaults)) +
                           ResolverLine("options", spec.options.dns_options);
  if (WriteAtomically(path, text, 0644).ok()) {
    host["Binds"].push_back(absl::StrCat(path, ":", kResolvConf, ":z"));
  }
}

void AddNames(const EngineOptions& options, const NetworkDefaults& defaults, Json& body) {
  if (!options.hostname.empty()) body["Hostname"] = options.hostname;
  if (!options.domainname.empty()) body["Domainname"] = options.domainname;
  for (const std::string& entry : options.extra_hosts) {
    // podman 4 does not know this word of Docker's.
    const absl::string_view name = absl::StripSuffix(entry, ":host-gateway");
    body["HostConfig"]["ExtraHosts"].push_back(
        name == entry ? entry : absl::StrCat(name, ":", defaults.host_address));
  }
}

void AddDns(const Assignment& assignment, const NetworkDefaults& defaults, Json& host) {
  const EngineOptions& options = assignment.container.options;
  const bool uses_agent =
      !defaults.dns_server.empty() && (options.dns.empty() || !assignment.address.empty());
  const Strings servers = uses_agent ? Strings{defaults.dns_server} : options.dns;
  const Strings domains = SearchDomains(options, defaults);
  if (!servers.empty()) host["Dns"] = servers;
  if (!domains.empty()) host["DnsSearch"] = domains;
  if (!options.dns_options.empty()) host["DnsOptions"] = options.dns_options;
  if (uses_agent && !assignment.address.empty() && !defaults.resolver_directory.empty()) {
    MountResolver(assignment, defaults, host);
  }
}

}  // namespace

void AddNetwork(const Assignment& assignment, const NetworkDefaults& defaults, Json& body) {
  const ContainerSpec& spec = assignment.container;
  AddNames(spec.options, defaults, body);
  Json& host = body["HostConfig"];
  if (spec.network_of == "none") {
    host["NetworkMode"] = "none";
    return;
  }
  host["NetworkMode"] = spec.host_network ? "host" : "bridge";
  AddDns(assignment, defaults, host);
  if (spec.host_network) return;
  const std::optional<Ipv4> address = Ipv4::Parse(assignment.address);
  if (address) {
    host["NetworkMode"] = kEngineNetwork;
    // Neighbours may remember the MAC address of the last container at this address.
    body["NetworkingConfig"]["EndpointsConfig"][kEngineNetwork] = {
        {"IPAMConfig", {{"IPv4Address", assignment.address}}}, {"MacAddress", address->Mac()}};
  }
  for (const Port& port : spec.ports) {
    if (address && (IsIngressPort(port) || port.unpublished)) continue;
    const std::string name = absl::StrCat(port.container, "/", port.protocol);
    body["ExposedPorts"][name] = Json::object();
    host["PortBindings"][name].push_back(
        {{"HostIp", port.address}, {"HostPort", port.host == 0 ? "" : absl::StrCat(port.host)}});
  }
}

}  // namespace stele::fleet
