#include "src/fleet/network/self_test.h"

#include "src/client/boot_time.h"
#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

absl::Status KeepProbe(const ProbeLink& link, bool is_wanted, const HostDevices& devices,
                       std::shared_ptr<const Probe>& probe) {
  const Link* device = devices.Find(ProbeDevice(link.origin));
  if (device != nullptr) {
    const bool is_attached =
        link.origin == Origin::kInside ? device->is_on_bridge : !device->addresses.empty();
    if (is_wanted && is_attached && device->is_up && probe != nullptr && probe->link() == link) {
      return absl::OkStatus();
    }
    // That of the last agent may be vanishing by itself.
    RunBatch("ip", "link delete " + device->name + "\n").IgnoreError();
  }
  probe.reset();
  if (!is_wanted) return absl::OkStatus();
  const absl::StatusOr<std::shared_ptr<const Probe>> attached = Probe::Attach(link);
  probe = attached.value_or(nullptr);
  return attached.status();
}

}  // namespace

std::optional<ProbeName> SelfTest::name() const {
  if (inside_ == nullptr) return std::nullopt;
  return ProbeName{inside_->link().address, inside_->id()};
}

void SelfTest::Apply(Plan plan, const HostDevices& devices,
                     const std::optional<ProbeName>& announced, NetworkReport known) {
  if (plan.is_active && !plan.probe) {
    known.faults.push_back({fault::kUntested, "its instances leave no address for a probe"});
  }
  // podman has a bridge only from its first container on.
  const Link* bridge = devices.Find(kBridge);
  if (bridge == nullptr) plan.probe.reset();
  // A failed attempt changes the devices, which would prompt the next one immediately.
  if (client::BootTime() >= retry_at_) {
    const Subnet& range = plan.settings.range;
    failure_ = KeepProbe({Origin::kInside, plan.probe.value_or(Ipv4()), GatewayOf(plan.subnet),
                          bridge == nullptr ? 0 : bridge->mtu},
                         plan.probe.has_value(), devices, inside_);
    failure_.Update(
        KeepProbe({Origin::kOutside, OutsideProbe(range), OutsideGateway(range), plan.mtu},
                  HasIngress(plan), devices, outside_));
    if (!failure_.ok()) retry_at_ = client::BootTime() + absl::Seconds(5);
  }
  known.tests = true;
  known.is_tested = !failure_.ok() || !plan.is_active || name() == announced;
  if (inside_ != nullptr) known.probe = inside_->id();
  if (!failure_.ok()) known.faults.push_back({fault::kUntested, std::string(failure_.message())});
  ProbeTask task = {std::move(known), inside_, outside_};
  if (failure_.ok() && task.known.is_tested) {
    task.local = LocalChecks(plan, dns_server_);
    for (const Peer& peer : plan.peers) {
      if (peer.probe) task.peers[peer.probe->id] = PeerChecks(plan, peer);
    }
  }
  prober_.Update(std::move(task));
}

}  // namespace stele::fleet::network
