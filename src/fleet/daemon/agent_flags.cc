#include "src/fleet/daemon/agent_flags.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/host_port.h"
#include "src/fleet/daemon/host_facts.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/network/view.h"

namespace stele::fleet {
namespace {

constexpr int kDnsPort = 53;
constexpr int kHttpPort = 2390;
// With less, an exclusive instance would be stopped between two renewals.
constexpr absl::Duration kMinTtl = absl::Seconds(5);

absl::Status BadFlag(const char* flag, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("--", flag, ": ", problem));
}

absl::Status ReadListenFlag(const char* flag, const std::string& text,
                            const ListenAddress& defaults, std::optional<ListenAddress>& result) {
  if (text == "off") return absl::OkStatus();
  result = defaults;
  if (text.empty()) return absl::OkStatus();
  result->is_default = false;
  result->address = text;
  if (IsIpAddress(text)) return absl::OkStatus();
  if (const absl::StatusOr<HostPort> given = ParseHostPort(text); given.ok() && given->port) {
    result->address = given->host.empty() ? "0.0.0.0" : given->host;
    if (given->host == "localhost") result->address = "127.0.0.1";
    result->port = *given->port;
    if (IsIpAddress(result->address)) return absl::OkStatus();
  }
  return BadFlag(flag, Quoted(text) + " must be IP:PORT or off");
}

absl::Status ReadHostFlags(const AgentFlags& flags, Host& host) {
  host.name = flags.name.empty() ? LocalHostName() : flags.name;
  host.address = flags.address.empty() ? DefaultRouteAddress() : flags.address;
  if (!IsIpAddress(host.address) || host.address == "0.0.0.0" || host.address == "::") {
    return BadFlag("address", "give the IP address at which other hosts reach this one");
  }
  host.arch = LocalArchitecture();
  host.capacity = LocalCapacity();
  for (const std::string& label : flags.labels) {
    const Strings parts = absl::StrSplit(label, absl::MaxSplits('=', 1));
    if (parts.size() != 2 || parts[0].empty()) {
      return BadFlag("label", Quoted(label) + " must be KEY=VALUE");
    }
    host.labels[parts[0]] = parts[1];
  }
  if (!flags.memory.empty()) {
    const absl::StatusOr<int64_t> bytes = ParseMemory(flags.memory);
    if (!bytes.ok()) return BadFlag("memory", bytes.status().message());
    host.capacity.memory_bytes = *bytes;
  }
  if (!flags.cpus.empty()) {
    const absl::StatusOr<int64_t> millis = ParseCpus(flags.cpus);
    if (!millis.ok()) return BadFlag("cpus", millis.status().message());
    host.capacity.cpu_millis = *millis;
  }
  host.allows = flags.allows;
  for (std::string& allowed : host.allows.mounts) {
    if (allowed == "any") continue;
    const absl::string_view path = absl::StripSuffix(allowed, ":ro");
    const absl::StatusOr<Mount> mount = ParseMount(absl::StrCat(path, ":/"));
    if (!mount.ok() || mount->type != Mount::Type::kBind) {
      return BadFlag("allow-mount", Quoted(allowed) + " must be /PATH, /PATH:ro or any");
    }
    allowed = mount->source + allowed.substr(path.size());
  }
  return Validate(host);
}

absl::Status ReadNetworkFlags(const AgentFlags& flags, network::SettingsFromFlags& from_flags) {
  from_flags.is_off = flags.network_mode == "off";
  for (const network::Mode mode : {network::Mode::kVxlan, network::Mode::kWireguard}) {
    if (flags.network_mode == network::ModeName(mode)) from_flags.mode = mode;
  }
  if (!flags.network_mode.empty() && !from_flags.is_off && !from_flags.mode) {
    return BadFlag("network", Quoted(flags.network_mode) + " must be vxlan, wireguard or off");
  }
  if (!flags.network_range.empty()) {
    const absl::StatusOr<Subnet> range = network::ParseRange(flags.network_range);
    if (!range.ok()) return BadFlag("network-range", range.status().message());
    from_flags.range = *range;
  }
  from_flags.mtu = flags.network_mtu;
  constexpr int64_t kLowest = network::kMinMtu + network::kTunnelOverhead;
  if (from_flags.mtu == 0 || (from_flags.mtu >= kLowest && from_flags.mtu <= network::kMaxMtu)) {
    return absl::OkStatus();
  }
  return BadFlag("network-mtu",
                 absl::StrCat("it must be from ", kLowest, " to ", network::kMaxMtu));
}

}  // namespace

void AgentFlags::Register(cli::FlagSet& flags) {
  flags.Add("name", &name, "Name of this host in the fleet (default: its host name)");
  flags.Add("address", &address,
            "IP address at which others reach this host (default: that of the default route)");
  flags.Add("join", &join, "Get a user and a certificate from these members, HOST[:PORT]");
  flags.Add("join-token-file", &join_token_file,
            "File with the token of `stele member invite --agent`");
  flags.Add("engine", &engine, "Docker API socket, unix://PATH (default: podman's, or Docker's)");
  flags.Add("label", &labels, "KEY=VALUE for placement constraints; may be repeated");
  flags.Add("memory", &memory, "Memory that jobs may reserve (default: 90 % of the host's)");
  flags.Add("cpus", &cpus, "CPUs that jobs may reserve (default: all)");
  flags.Add("state-dir", &state_dir, "Directory of the agent (default /var/lib/stele-agent/NAME)");
  flags.Add("cgroup-parent", &cgroup_parent, "Parent cgroup of all containers");
  flags.AddDuration("ttl", &ttl, "The host's instances move after this long without a keepalive");
  flags.Add("dns-listen", &dns_listen, "IP:PORT of the DNS server, or off (default ADDRESS:53)");
  flags.Add("dns-domain", &dns_domain, "Domain of service names");
  flags.Add("dns-upstream", &dns_upstreams,
            "Servers for other names, IP[:PORT], or none (default: those in /etc/resolv.conf)");
  flags.Add("http-listen", &http_listen,
            "IP:PORT for logs and Prometheus targets, or off (default ADDRESS:2390)");
  flags.Add("http-cert", &http_cert, "Serve HTTP over TLS with this certificate (PEM)");
  flags.Add("http-key", &http_key, "Key of --http-cert (PEM)");
  flags.Add("network", &network_mode,
            "Container network: vxlan, wireguard or off (default: the fleet's, or vxlan)");
  flags.Add("network-range", &network_range,
            absl::StrCat("Its addresses (default: the fleet's, or ", network::kDefaultRange, ")"));
  flags.Add("network-mtu", &network_mtu,
            "MTU between hosts (default: that of the device with --address)");
  flags.Add("allow-privileged", &allows.privileged,
            "Let jobs be privileged or add capabilities, which makes them root on this host");
  flags.Add("allow-host-network", &allows.host_network, "Let jobs use the host's network");
  flags.Add("allow-mount", &allows.mounts,
            "Let jobs mount exactly this host path: PATH, PATH:ro or any; may be repeated");
  containers.Register(flags);
  backups.Register(flags);
  updates.Register(flags);
}

absl::StatusOr<AgentSettings> AgentFlags::Resolve() const {
  AgentSettings settings;
  const Host& host = settings.agent.host;
  absl::Status status = ReadHostFlags(*this, settings.agent.host);
  status.Update(
      ReadListenFlag("dns-listen", dns_listen, {host.address, kDnsPort, true}, settings.dns));
  status.Update(
      ReadListenFlag("http-listen", http_listen, {host.address, kHttpPort, true}, settings.http));
  status.Update(ReadNetworkFlags(*this, settings.network));
  status.Update(containers.Resolve(settings.agent.host));
  status.Update(updates.Check());
  status.Update(backups.Check());
  settings.agent.host.makes_backups = !backups.url.empty();
  if (!status.ok()) return status;
  if (ttl < kMinTtl || ttl > absl::Hours(24)) return BadFlag("ttl", "it must be from 5s to 24h");
  settings.agent.ttl_seconds = absl::ToInt64Seconds(ttl);
  settings.agent.domain = absl::AsciiStrToLower(absl::StripSuffix(dns_domain, "."));
  if (!ValidateHostName(settings.agent.domain).ok()) {
    return BadFlag("dns-domain", Quoted(dns_domain) + " is not a domain name");
  }
  if (join.empty() && !join_token_file.empty()) {
    return BadFlag("join-token-file", "it needs --join");
  }
  if (http_cert.empty() != http_key.empty()) return BadFlag("http-cert", "give it with --http-key");
  settings.engine_socket =
      engine.empty() ? DefaultEngineSocket() : std::string(absl::StripPrefix(engine, "unix://"));
  if (settings.engine_socket.find("://") != std::string::npos) {
    return BadFlag("engine", Quoted(engine) + " must be unix://PATH");
  }
  settings.state_directory = state_dir.empty() ? "/var/lib/stele-agent/" + host.name : state_dir;
  settings.dns_upstreams = dns_upstreams;
  if (dns_upstreams.empty()) settings.resolv_conf = "/etc/resolv.conf";
  std::erase(settings.dns_upstreams, "none");
  return settings;
}

}  // namespace stele::fleet
