#include "src/fleet/network/devices.h"

#include "absl/strings/ascii.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/fleet/network/kernel.h"
#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

constexpr char kWireguardTools[] = "wireguard-tools";

// For an ingress port at 127.0.0.1. The rules drop what a container sends to such an address.
absl::Status RouteLoopback(const std::string& device) {
  return SetSwitch(absl::StrCat("ipv4/conf/", device, "/route_localnet"), true);
}

}  // namespace

absl::Status Devices::Survey() {
  STELE_TRY_ASSIGN(const auto links, RunTool("iproute2", {"ip", "-json", "-details", "address"}));
  STELE_TRY_ASSIGN(const auto routes,
                   RunTool("iproute2", {"ip", "-json", "-4", "route", "show", "table", "all"}));
  found_ = ParseDevices(links, routes);
  return absl::OkStatus();
}

absl::StatusOr<std::string> Devices::PublicKey() {
  if (!public_key_.empty()) return public_key_;
  const std::filesystem::path file = directory_ / "wireguard.key";
  absl::StatusOr<std::string> secret = ContentOf(file);
  if (secret->empty()) {
    secret = RunTool(kWireguardTools, {"wg", "genkey"});
    if (!secret.ok()) return secret;
    STELE_TRY(WriteDurably(file, *secret));
  }
  absl::StatusOr<std::string> key = RunTool(kWireguardTools, {"wg", "pubkey"}, *secret);
  if (!key.ok()) return key;
  private_key_ = std::string(absl::StripAsciiWhitespace(*secret));
  return public_key_ = std::string(absl::StripAsciiWhitespace(*key));
}

absl::Status Devices::Apply(const Plan& plan, bool thorough) {
  const Mode mode = plan.settings.mode;
  const std::string name = TunnelOf(mode);
  if (plan.is_active) PrepareBridge();
  absl::Status status = RemoveTunnel(mode == Mode::kVxlan ? Mode::kWireguard : Mode::kVxlan);
  if (const Link* tunnel = found_.Find(name); tunnel != nullptr && !Fits(*tunnel, plan)) {
    status.Update(RemoveTunnel(mode));
  }
  if (status.ok() && found_.Find(name) == nullptr) status = CreateTunnel(plan);
  if (!status.ok()) return status;
  const std::string commands = TunnelCommands(plan, found_);
  status = RunBatch("ip", commands);
  if (!plan.is_active || (commands.empty() && peers_ == plan.peers && !thorough)) return status;
  status.Update(RouteLoopback(name));
  status.Update(ConfigurePeers(plan));
  peers_ = status.ok() ? std::optional(plan.peers) : std::nullopt;
  return status;
}

absl::Status Devices::RemoveTunnel(Mode mode) {
  if (found_.Find(TunnelOf(mode)) == nullptr) return absl::OkStatus();
  absl::Status status = RunBatch("ip", "link delete " + TunnelOf(mode) + "\n");
  status.Update(Survey());
  return status;
}

absl::Status Devices::Disconnect() {
  absl::Status status = RemoveTunnel(Mode::kVxlan);
  status.Update(RemoveTunnel(Mode::kWireguard));
  if (const Link* bridge = found_.Find(kBridge); bridge != nullptr && bridge->is_up) {
    status.Update(RunBatch("ip", absl::StrCat("link set ", kBridge, " down\n")));
  }
  return status;
}

bool Devices::Fits(const Link& tunnel, const Plan& plan) const {
  const Ipv4 gateway = GatewayOf(plan.subnet);
  if (!tunnel.addresses.empty() && tunnel.addresses.front() != gateway) return false;
  return plan.settings.mode != Mode::kVxlan ||
         (tunnel.mac == gateway.Mac() && tunnel.source == SourceAddress());
}

// Behind a cloud's NAT, no device has the host's address.
std::string Devices::SourceAddress() const {
  return found_.WithAddress(host_address_) == nullptr ? "" : host_address_.Text();
}

absl::Status Devices::CreateTunnel(const Plan& plan) {
  const std::string name = TunnelOf(plan.settings.mode);
  absl::Status status;
  if (plan.settings.mode == Mode::kVxlan) {
    const std::string source = SourceAddress();
    status = RunBatch("ip",
                      absl::StrCat("link add ", name, " address ", GatewayOf(plan.subnet).Mac(),
                                   " type vxlan id 1 nolearning dstport ", TunnelPort(Mode::kVxlan),
                                   source.empty() ? "" : " local ", source, "\n"));
  } else if (!RunBatch("ip", "link add " + name + " type wireguard\n").ok()) {
    // It goes into the background, and ends when its device is deleted.
    status = RunTool("wireguard-go", {"wireguard-go", name}).status();
  }
  status.Update(Survey());
  if (status.ok() && found_.Find(name) == nullptr) {
    return absl::UnknownError(name + " has vanished");
  }
  return status;
}

absl::Status Devices::ConfigurePeers(const Plan& plan) const {
  if (plan.settings.mode == Mode::kWireguard) {
    return RunTool(kWireguardTools, {"wg", "syncconf", TunnelOf(Mode::kWireguard), "/dev/stdin"},
                   WireguardConfig(plan, private_key_))
        .status();
  }
  absl::Status status = RunBatch("bridge", ForwardingCommands(plan));
  status.Update(RunBatch("ip", NeighborCommands(plan)));
  return status;
}

// Errors do not count: the engine may remove the bridge or a port at any time.
void Devices::PrepareBridge() {
  const Link* bridge = found_.Find(kBridge);
  if (bridge == nullptr) return;
  std::string commands = HairpinCommands(found_);
  if (!bridge->is_up) absl::StrAppend(&commands, "link set ", kBridge, " up\n");
  if (!bridge->is_filtered) {
    // The global switch would also subject the host's other bridges to the engine's rules.
    absl::StrAppend(&commands, "link set ", kBridge,
                    " type bridge nf_call_iptables 1 nf_call_ip6tables 1\n");
  }
  if (bridge->index != prepared_bridge_) {
    // Until its MAC address is set, a bridge takes that of a port, and changes it with the ports.
    absl::StrAppend(&commands, "link set ", kBridge, " address ", bridge->mac, "\n");
  }
  if (RunBatch("ip", commands).ok() && RouteLoopback(kBridge).ok()) {
    prepared_bridge_ = bridge->index;
  }
}

}  // namespace stele::fleet::network
