#include "src/fleet/network/keeper.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/system/files.h"
#include "src/fleet/network/engine_network.h"
#include "src/fleet/network/logins.h"
#include "src/fleet/network/overlap.h"
#include "src/fleet/network/ruleset.h"
#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

// How often the rules, the ports and the proxy are looked at, and how often everything else.
constexpr absl::Duration kGlance = absl::Seconds(1);
constexpr absl::Duration kInspection = absl::Minutes(1);
constexpr absl::Duration kGlancePerPort = absl::Milliseconds(5);
// Lets changes that come together be handled together.
constexpr absl::Duration kPause = absl::Milliseconds(50);
// A host keeps its subnet through this many failures in a row.
constexpr int kToleratedFailures = 3;

std::set<std::string> ReadyInstances(const View& view, const Catalog& catalog) {
  std::set<std::string> ready;
  for (const auto& [id, endpoint] : view.endpoints) {
    if (!catalog.Find({endpoint.job, id}).empty()) ready.insert(id);
  }
  return ready;
}

std::string WhyImpossible(const KeeperOptions& options) {
  const std::optional<Ipv4> address = Ipv4::Parse(options.address);
  if (options.from_flags.is_off) return kNetworkIsOff;
  if (options.address.starts_with("127.") || options.address == "::1") {
    return "the agent's --address is a loopback address";
  }
  if (!address) return "the agent's --address is not an IPv4 address";
  if (geteuid() != 0) return "the agent does not run as root";
  if (options.dns_server.empty()) {
    return "containers cannot use the agent's DNS server; see --dns-listen";
  }
  return "";
}

}  // namespace

absl::StatusOr<std::unique_ptr<Keeper>> Keeper::Start(KeeperOptions options, const Catalog& catalog,
                                                      const DockerApi& engine) {
  if (const std::string reason = WhyImpossible(options); !reason.empty()) {
    return absl::FailedPreconditionError(reason);
  }
  Descriptor lock = LockNamespace();
  if (lock.get() < 0) return absl::FailedPreconditionError("another agent on this machine has it");
  return std::unique_ptr<Keeper>(new Keeper(std::move(options), catalog, engine, std::move(lock)));
}

Keeper::Keeper(KeeperOptions options, const Catalog& catalog, const DockerApi& engine,
               Descriptor lock)
    : options_(std::move(options)),
      address_(*Ipv4::Parse(options_.address)),
      saved_subnet_(Subnet::Parse(ContentOf(options_.directory / kSubnetFile))
                        ? ContentOf(options_.directory / kSubnetFile)
                        : ""),
      catalog_(catalog),
      engine_(engine),
      lock_(std::move(lock)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      device_changes_(WatchDevices()),
      devices_(options_.directory, address_),
      proxy_(options_.directory / "proxy"),
      certificates_(options_.directory / kCertificateDirectory, options_.secret_key_file),
      external_addresses_(options_.store_endpoints),
      self_test_(Ipv4::Parse(options_.dns_server).value_or(address_), options_.lease_ttl,
                 options_.report_tests),
      subnet_(saved_subnet_),
      thread_([this] { Run(); }) {}

Keeper::~Keeper() {
  is_ending_ = true;
  eventfd_write(wake_.get(), 1);
  thread_.join();
}

void Keeper::Update(std::shared_ptr<const View> view) {
  const std::lock_guard lock(mutex_);
  view_.swap(view);
  eventfd_write(wake_.get(), 1);
}

void Keeper::set_registered(bool is_registered) {
  if (is_registered_.exchange(is_registered) != is_registered) eventfd_write(wake_.get(), 1);
}

void Keeper::Run() {
  Uptime inspect_at;
  while (!is_ending_) {
    // Without a job on the network, there is nothing that another program could disturb.
    const bool is_watchful = plan_ && plan_->is_active;
    absl::Duration patience = std::clamp(inspect_at - client::BootTime(), kPause, kInspection);
    if (is_watchful) {
      patience = std::min(patience, std::max(kGlance, kGlancePerPort * wanted_ports_.size()));
    }
    std::array<pollfd, 2> waits = {
        {{wake_.get(), POLLIN, 0}, {is_watchful ? device_changes_.get() : -1, POLLIN, 0}}};
    poll(waits.data(), waits.size(), static_cast<int>(absl::ToInt64Milliseconds(patience)));
    eventfd_t updates = 0;
    eventfd_read(wake_.get(), &updates);
    if (Drain(device_changes_)) is_surveyed_ = false;
    std::unique_lock lock(mutex_);
    const std::shared_ptr<const View> view = view_;
    lock.unlock();
    const bool is_due = client::BootTime() >= inspect_at;
    if (view == nullptr) {
      inspect_at = client::BootTime() + kInspection;
      continue;
    }
    if (updates == 0 && !is_due && is_surveyed_ && !firewall_.IsDisturbed() && !proxy_.HasEnded() &&
        HeldPorts() == held_ports_) {
      continue;
    }
    const absl::Status status = Converge(*view, is_due);
    has_begun_ = true;
    Report(status);
    Test(*view);
    if (!status.ok()) {
      inspect_at = client::BootTime() + kGlance * std::clamp(failures_, 1, 30);
    } else if (is_due) {
      inspect_at = client::BootTime() + kInspection;
    }
    absl::SleepFor(kPause);
  }
}

absl::Status Keeper::Converge(const View& view, bool thorough) {
  STELE_TRY_ASSIGN(const Applicant applicant, Describe(view, thorough));
  const ClaimStep step = DecideClaim(view, applicant);
  if (step.must_withdraw) Withdraw();
  if (!step.problem.empty()) {
    // A host that was told to encrypt must not go on without.
    if (options_.from_flags.mode == Mode::kWireguard) {
      devices_.RemoveTunnel(Mode::kVxlan).IgnoreError();
    }
    if (plan_) firewall_.Apply(*plan_, false).IgnoreError();
    return absl::FailedPreconditionError(step.problem);
  }
  absl::Status status = absl::UnavailableError("no subnet yet");
  if (step.subnet) {
    wanted_ports_ = WantedPorts(view);
    held_ports_ = HeldPorts();
    status =
        Carry(view,
              MakePlan(view, {*step.subnet, applicant.claim.mtu, ReadyInstances(view, catalog_),
                              held_ports_, IsInstalled("haproxy"), applicant.vital,
                              certificates_.Provide(view.tls)}),
              thorough);
  }
  if (step.transaction.writes.empty() || !view.is_live) return status;
  const absl::Status written = options_.commit(step.transaction).status();
  if (written.ok()) return status;
  if (absl::IsUnavailable(written) || absl::IsDeadlineExceeded(written)) {
    return absl::UnavailableError(written.message());
  }
  return absl::UnknownError(absl::StrCat("cannot claim a subnet: ", written.message()));
}

absl::StatusOr<Applicant> Keeper::Describe(const View& view, bool thorough) {
  absl::Status status = is_capable_ ? absl::OkStatus() : Firewall::Check();
  is_capable_ = status.ok();
  if (status.ok() && !is_surveyed_) status = devices_.Survey();
  if (!status.ok()) return status;
  is_surveyed_ = true;
  const HostDevices& found = devices_.found();
  constexpr int64_t kEthernetMtu = 1500;
  const Link* uplink = found.WithAddress(address_);
  int64_t mtu = options_.from_flags.mtu;
  if (mtu == 0) mtu = uplink == nullptr || uplink->name == "lo" ? kEthernetMtu : uplink->mtu;
  Applicant applicant = {
      .claim = {options_.host, address_, std::clamp(mtu - kTunnelOverhead, kMinMtu, kMaxMtu)},
      .mode = options_.from_flags.mode,
      .range = options_.from_flags.range,
      .former_settings = plan_ ? std::optional(plan_->settings) : std::nullopt,
      .former_subnet = plan_ ? plan_->subnet : Subnet::Parse(saved_subnet_),
      .is_registered = is_registered_};
  if (view.settings && view.settings->mode == Mode::kWireguard) {
    STELE_TRY_ASSIGN(applicant.claim.public_key, devices_.PublicKey());
  }
  applicant.claim.probe = self_test_.name();
  applicant.vital = external_addresses_.Find(view, found, applicant.former_subnet, thorough);
  // Only to choose a new fleet's range: later, a login may have come from a container.
  if (!view.settings && !applicant.former_settings && !applicant.range) {
    applicant.vital.merge(PastLogins());
  }
  // A route that appears later does not end a network that is in use. It is reported as a fault.
  const bool is_in_use =
      view.settings && std::ranges::any_of(found.routes, [&](const Route& route) {
        return route.destination.first == view.settings->range.first && IsOwnDevice(route.device);
      });
  for (const Route& route : found.routes) {
    if (is_in_use || IsOwnDevice(route.device)) continue;
    (route.is_main ? applicant.routes : applicant.policy_routes).push_back(route.destination);
  }
  return applicant;
}

absl::Status Keeper::Carry(const View& view, Plan plan, bool thorough) {
  const std::optional<Plan> former = std::exchange(plan_, std::move(plan));
  thorough = thorough || !former || former->is_active != plan_->is_active;
  const bool was_disturbed = firewall_.IsDisturbed();
  STELE_TRY(firewall_.Apply(*plan_, thorough));
  has_begun_ = true;
  const absl::Status provided = ProvideEngineNetwork(*plan_, thorough);
  absl::Status status = devices_.Apply(*plan_, thorough);
  status.Update(provided);
  if (const absl::Status proxied = proxy_.Apply(*plan_); !proxied.ok()) {
    plan_->faults.push_back(
        {fault::kPort,
         absl::StrCat("domains are not served as they should be: ", proxied.message())});
  } else {
    tls_revision_ = view.tls.LastRevision();
    if (view.is_live) certificates_.RemoveOthers(view.tls);
  }
  for (NetworkFault& found : OverlappingRoutes(*plan_, devices_.found())) {
    plan_->faults.push_back(std::move(found));
  }
  Warn(plan_->faults);
  ClearStaleFlows(former.value_or(Plan()), was_disturbed);
  return status;
}

void Keeper::ClearStaleFlows(const Plan& former, bool had_gap) {
  std::set<Ipv4> addresses;
  for (const Link& link : devices_.found().links) {
    if (link.name != kOutsideProbe) addresses.insert(link.addresses.begin(), link.addresses.end());
  }
  if (std::exchange(host_addresses_, addresses) != addresses) had_gap = true;
  for (Strings& call : StaleFlows(former, *plan_, addresses, had_gap)) {
    call.insert(call.begin(), {"conntrack", "--delete", "--proto", "udp"});
    RunTool("conntrack", call).IgnoreError();  // it fails if there is no such flow
  }
}

// Also undoes what an earlier agent has set up.
void Keeper::Withdraw() {
  if (plan_) plan_ = Plan{plan_->settings, plan_->subnet, plan_->mtu};
  wanted_ports_.clear();
  held_ports_.clear();
  absl::Status status = devices_.Disconnect();
  status.Update(firewall_.Apply({}, false));
  status.Update(proxy_.Apply({}));
  if (!status.ok()) options_.warn(absl::StrCat("container network: ", status.message()));
}

void Keeper::Test(const View& view) {
  if (!plan_ && problem_.empty()) return;
  const Plan plan = problem_.empty() ? *plan_ : Plan();
  const auto own = view.claims.find(plan.subnet.first);
  self_test_.Apply(plan, devices_.found(),
                   own == view.claims.end() ? std::nullopt : own->second.claim.probe,
                   {.request = view.test_request,
                    .tunnel_port = TunnelPort(plan.settings.mode),
                    .firewalls = firewall_.others(),
                    .faults = plan.faults,
                    .tls_revision = tls_revision_,
                    .tls_records = view.tls.OperatorsRecords(),
                    .has_lego = IsInstalled("lego")});
}

absl::Status Keeper::ProvideEngineNetwork(const Plan& plan, bool thorough) {
  const bool was_there = engine_subnet_ == plan.subnet;
  if (was_there && !thorough) return absl::OkStatus();
  // An engine that hangs must not hold up the rules for long.
  const absl::StatusOr<bool> is_there =
      HasEngineNetwork(engine_, plan, absl::Seconds(subnet_.empty() ? 10 : 1));
  if (!is_there.ok()) return was_there ? absl::OkStatus() : is_there.status();
  engine_subnet_.reset();
  if (!*is_there) {
    // podman refuses a subnet in which a device has an address.
    STELE_TRY(devices_.RemoveTunnel(plan.settings.mode));
    STELE_TRY(CreateEngineNetwork(engine_, plan));
  }
  engine_subnet_ = plan.subnet;
  return absl::OkStatus();
}

std::set<HostPort> Keeper::HeldPorts() const {
  const std::set<HostPort> own = proxy_.Ports();
  std::set<HostPort> held;
  for (const HostPort& port : wanted_ports_) {
    if (!own.contains(port) && IsHeld(port)) held.insert(port);
  }
  return held;
}

void Keeper::Report(const absl::Status& status) {
  if (absl::IsUnavailable(status)) return;
  failures_ = status.ok() ? 0 : failures_ + 1;
  const bool is_tolerated =
      !subnet_.empty() && failures_ <= kToleratedFailures && !absl::IsFailedPrecondition(status);
  if (!status.ok() && is_tolerated) {
    return options_.warn(absl::StrCat("container network: ", status.message()));
  }
  const std::string subnet = status.ok() ? plan_->subnet.Text() : "";
  if (subnet == subnet_ && status.message() == problem_) return;
  subnet_ = subnet;
  problem_ = std::string(status.message());
  WriteAtomically(options_.directory / kSubnetFile, subnet_).IgnoreError();
  if (status.ok()) options_.info("containers on the fleet's network get addresses in " + subnet_);
  if (!status.ok()) options_.warn("this host has no container network: " + problem_);
  options_.report(subnet_, problem_);
}

// Each once, for as long as it holds.
void Keeper::Warn(const std::vector<NetworkFault>& faults) {
  const std::set<std::string> known = std::exchange(warnings_, {});
  for (const NetworkFault& found : faults) warnings_.insert(found.detail);
  for (const std::string& warning : warnings_) {
    if (!known.contains(warning)) options_.warn(warning);
  }
}

}  // namespace stele::fleet::network
