#include "src/fleet/daemon/name_service.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/command/system/log.h"
#include "src/fleet/discovery/dns_standby.h"
#include "src/fleet/model/text.h"
#include "src/fleet/network/mirror.h"

namespace stele::fleet {
namespace {

enum StandbyArgument { kDirectory = 1, kDomain, kAdvertised, kResolvConfPath, kFirstUpstream };

std::string ResolverDirectory(const std::string& state_directory) {
  return state_directory + "/resolvers";
}

absl::StatusOr<dns::Listeners> OpenDnsSockets(const ListenAddress& listen,
                                              const std::string& directory) {
  STELE_TRY_ASSIGN(const auto address,
                   dns::ParseServerAddress(HostAndPort(listen.address, listen.port)));
  std::optional<dns::Listeners> inherited = dns::TakeFromStandby(directory, address.ToString());
  if (inherited) return *std::move(inherited);
  return dns::Listen(address);
}

// Containers outlive a change of the host's address. Their files are mounted, so each is rewritten
// in place.
void PointResolversAt(const std::string& address, const std::string& directory) {
  const std::string line = absl::StrCat("nameserver ", address, "\n");
  const std::string former = ContentOf(directory + "/server");
  if (former == line) return;
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(directory, ignored)) {
    if (!Ipv4::Parse(file.path().filename()) || !file.is_regular_file(ignored)) continue;
    const std::string text = ContentOf(file.path());
    // A container may have chosen another server itself.
    if (former.empty() || !text.starts_with(former)) continue;
    std::ofstream(file.path()) << line << text.substr(former.size());
  }
  WriteAtomically(directory + "/server", line).IgnoreError();
}

}  // namespace

absl::StatusOr<std::unique_ptr<DnsServer>> StartDns(const AgentSettings& settings,
                                                    const Catalog& catalog,
                                                    NetworkDefaults& defaults) {
  const std::string& directory = settings.state_directory;
  if (!settings.dns) {
    dns::TakeFromStandby(directory, "none");
    return nullptr;
  }
  const std::string address = Reachable(*settings.dns, settings.agent.host);
  absl::StatusOr<dns::Listeners> listeners = OpenDnsSockets(*settings.dns, directory);
  if (!listeners.ok() && !settings.dns->is_default) return listeners.status();
  constexpr char kNoNames[] = "containers will not resolve service names: ";
  if (!listeners.ok()) {
    LogWarning(absl::StrCat(kNoNames, listeners.status().message()));
    return nullptr;
  }
  const DnsOptions options = {"", settings.dns_upstreams, settings.resolv_conf, address,
                              ResolverDirectory(directory)};
  const bool serves_containers =
      settings.dns->port == 53 && !address.starts_with("127.") && address != "::1";
  if (serves_containers) {
    Strings arguments = {kStandbyArgument, directory, settings.agent.domain, address,
                         options.resolv_conf};
    arguments.insert(arguments.end(), options.upstreams.begin(), options.upstreams.end());
    if (const absl::Status started = dns::StartStandby(directory, *listeners, arguments);
        !started.ok()) {
      LogWarning(absl::StrCat("DNS will end with the agent: ", started.message()));
    }
  }
  auto server = DnsServer::Start(catalog, options, *std::move(listeners));
  if (!server.ok() && !settings.dns->is_default) return server;
  if (!server.ok()) {
    LogWarning(absl::StrCat(kNoNames, server.status().message()));
    return nullptr;
  }
  if (serves_containers) {
    PointResolversAt(address, options.resolver_directory);
    defaults.dns_server = address;
    defaults.host_resolv_conf = "/etc/resolv.conf";
    defaults.dns_domain = settings.agent.domain;
    defaults.resolver_directory = options.resolver_directory;
  } else {
    LogWarning(absl::StrCat(kNoNames, "that needs --dns-listen on port 53, and not on loopback"));
  }
  return server;
}

int RunStandby(const Strings& arguments) {
  if (arguments.size() < kFirstUpstream) return EXIT_FAILURE;
  const std::string& directory = arguments[kDirectory];
  Catalog catalog(arguments[kDomain]);
  dns::StandBy(directory, [&](dns::Listeners listeners) {
    const network::Mirror saved(NetworkDirectory(directory), catalog, LogWarning);
    const DnsOptions options = {"", Strings(arguments.begin() + kFirstUpstream, arguments.end()),
                                arguments[kResolvConfPath], arguments[kAdvertised],
                                ResolverDirectory(directory)};
    return DnsServer::Start(catalog, options, std::move(listeners)).value_or(nullptr);
  });
  return EXIT_SUCCESS;
}

}  // namespace stele::fleet
