// Sets the network up on this host and keeps it so, on a thread of its own. What it has set up
// goes on working when the agent ends.
#pragma once

#include <atomic>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "src/fleet/engine/docker_api.h"
#include "src/fleet/network/certificate_files.h"
#include "src/fleet/network/claim.h"
#include "src/fleet/network/devices.h"
#include "src/fleet/network/external_addresses.h"
#include "src/fleet/network/firewall.h"
#include "src/fleet/network/kernel.h"
#include "src/fleet/network/mirror.h"
#include "src/fleet/network/proxy.h"
#include "src/fleet/network/self_test.h"
#include "src/fleet/network/settings_from_flags.h"

namespace stele::fleet::network {

struct KeeperOptions {
  SettingsFromFlags from_flags;
  std::string host;
  std::string address;
  std::string dns_server;  // the agent's, if containers can use it
  std::filesystem::path directory;
  // These are called on the keeper's thread.
  std::function<absl::StatusOr<Outcome>(const Transaction&)> commit;
  std::function<void(const std::string& subnet, const std::string& problem)> report;
  Log info;
  Log warn;
  std::function<Strings()> store_endpoints;
  // For the prober.
  absl::Duration lease_ttl;
  Prober::Publish report_tests;
  std::string secret_key_file;
};

// Its public methods are thread-safe.
class Keeper {
 public:
  // FailedPrecondition, with nothing touched, if this agent can never have the network.
  static absl::StatusOr<std::unique_ptr<Keeper>> Start(KeeperOptions options,
                                                       const Catalog& catalog,
                                                       const DockerApi& engine);
  ~Keeper();

  // The subnet that containers could use when the last agent ended; empty if there was none.
  const std::string& saved_subnet() const { return saved_subnet_; }

  // Also call it when the catalog has changed.
  void Update(std::shared_ptr<const View> view);
  void set_registered(bool is_registered);
  // Whether it has worked on a view.
  bool has_begun() const { return has_begun_; }

 private:
  Keeper(KeeperOptions options, const Catalog& catalog, const DockerApi& engine, Descriptor lock);

  void Run();
  // Unavailable means that there is nothing to report yet.
  absl::Status Converge(const View& view, bool thorough);
  absl::StatusOr<Applicant> Describe(const View& view, bool thorough);
  void Withdraw();
  void ClearStaleFlows(const Plan& former, bool had_gap);
  void Test(const View& view);
  absl::Status Carry(const View& view, Plan plan, bool thorough);
  absl::Status ProvideEngineNetwork(const Plan& plan, bool thorough);
  std::set<HostPort> HeldPorts() const;
  void Report(const absl::Status& status);
  void Warn(const std::vector<NetworkFault>& faults);

  const KeeperOptions options_;
  const Ipv4 address_;
  const std::string saved_subnet_;
  const Catalog& catalog_;
  const DockerApi& engine_;
  const Descriptor lock_;
  const Descriptor wake_;
  const Descriptor device_changes_;
  std::atomic<bool> is_registered_ = false;
  std::atomic<bool> has_begun_ = false;
  std::atomic<bool> is_ending_ = false;
  std::mutex mutex_;
  std::shared_ptr<const View> view_;  // guarded by mutex_

  // The rest belongs to the thread.
  Firewall firewall_;
  Devices devices_;
  Proxy proxy_;
  const CertificateFiles certificates_;
  ExternalAddresses external_addresses_;
  SelfTest self_test_;
  std::set<Ipv4> host_addresses_;
  bool is_capable_ = false;
  bool is_surveyed_ = false;
  std::optional<Plan> plan_;
  std::optional<Subnet> engine_subnet_;
  std::set<HostPort> wanted_ports_;
  std::set<HostPort> held_ports_;
  std::set<std::string> warnings_;
  std::string subnet_;  // as reported
  std::string problem_;
  int failures_ = 0;
  int64_t tls_revision_ = 0;  // of the records that the proxy follows
  std::thread thread_;        // last, because it uses the other members
};

}  // namespace stele::fleet::network
