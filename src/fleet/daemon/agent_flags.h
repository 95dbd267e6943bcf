// The flags of stele-agent, and the settings that follow from them and from this machine.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/command/flags.h"
#include "src/fleet/agent/agent.h"
#include "src/fleet/engine/settings.h"
#include "src/fleet/network/settings_from_flags.h"
#include "src/fleet/transfer/backup_settings.h"
#include "src/fleet/update/settings.h"

namespace stele::fleet {

struct ListenAddress {
  std::string address;
  int port = 0;
  bool is_default = false;  // the agent may do without it, or take another port
};

// The address under which others reach a server that may listen on all addresses.
inline std::string Reachable(const ListenAddress& listen, const Host& host) {
  return listen.address == "0.0.0.0" || listen.address == "::" ? host.address : listen.address;
}

inline std::string NetworkDirectory(const std::string& state_directory) {
  return state_directory + "/network";
}

struct AgentSettings {
  AgentOptions agent;
  std::string engine_socket;
  std::string state_directory;
  std::optional<ListenAddress> dns;
  Strings dns_upstreams;
  std::string resolv_conf;  // empty if the upstreams are given
  std::optional<ListenAddress> http;
  network::SettingsFromFlags network;
  std::function<Strings()> store_endpoints;  // including the members that the client has found
};

struct AgentFlags {
  std::string name;
  std::string address;
  Strings join;
  std::string join_token_file;
  std::string engine;
  Strings labels;
  std::string memory;
  std::string cpus;
  std::string state_dir;
  std::string cgroup_parent;
  absl::Duration ttl = absl::Seconds(10);
  std::string dns_listen;
  std::string dns_domain = std::string(kDefaultDomain);
  Strings dns_upstreams;
  std::string http_listen;
  std::string http_cert;
  std::string http_key;
  std::string network_mode;
  std::string network_range;
  int64_t network_mtu = 0;
  Allowances allows;
  EngineSettings containers;
  BackupSettings backups;
  update::Settings updates;

  void Register(cli::FlagSet& flags);
  absl::StatusOr<AgentSettings> Resolve() const;
};

}  // namespace stele::fleet
