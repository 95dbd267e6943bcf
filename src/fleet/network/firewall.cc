#include "src/fleet/network/firewall.h"

#include <filesystem>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/fleet/network/host_firewall.h"
#include "src/fleet/network/kernel.h"
#include "src/fleet/network/ruleset.h"
#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

// Without this module, the rules would not see the traffic between the containers of a host.
absl::Status LoadBridgeFilter(bool is_trial) {
  std::error_code ignored;
  if (std::filesystem::exists("/proc/sys/net/bridge", ignored)) return absl::OkStatus();
  absl::Status status =
      RunTool("kmod", {"modprobe", is_trial ? "--dry-run" : "--", "br_netfilter"}).status();
  if (is_trial || !status.ok()) return status;
  // The module starts by filtering all bridges. Devices turns that on for the agent's own.
  for (const char* tables : {"iptables", "ip6tables", "arptables"}) {
    status.Update(SetSwitch(absl::StrCat("bridge/bridge-nf-call-", tables), false));
  }
  return status;
}

absl::Status PrepareKernel() {
  absl::Status status = LoadBridgeFilter(false);
  status.Update(SetSwitch("ipv4/ip_forward", true));
  return status;
}

absl::StatusOr<std::string> Iptables(Strings call) {
  call.insert(call.begin(), {"iptables", "-w"});
  return RunTool("iptables", call);
}

// Empty where nftables has a table `filter` that iptables did not make, and so does not use.
std::string IptablesListing() { return Iptables({"-S"}).value_or(""); }

absl::Status OpenIptables(const std::string& listing) {
  absl::Status status;
  if (listing.empty()) return status;
  for (const Strings& call : MissingIptablesRules(listing)) status.Update(Iptables(call).status());
  // This fails on a kernel without that table, where Docker has no rules in it either.
  if (DockerShieldsBridge(listing) && !Iptables(RawExemption("-C")).ok()) {
    Iptables(RawExemption("-I")).IgnoreError();
  }
  return status;
}

std::string NetavarkChain(const char* name) {
  return RunTool("nftables", {"nft", "--handle", "list", "chain", "inet", "netavark", name})
      .value_or("");
}

// podman 6 drops everything between two of its bridges, also what came through a published port.
absl::Status OpenNetavark(const std::string& chains) {
  constexpr char kIsolation[] = "NETAVARK-ISOLATION-1";
  if (!absl::StrContains(chains, R"("netavark")") ||
      absl::StrContains(NetavarkChain("FORWARD"), kDevicePrefix) ||
      !absl::StrContains(NetavarkChain(kIsolation), "iifname")) {
    return absl::OkStatus();
  }
  std::string rules;
  for (const char* side : {"iifname ", "oifname "}) {
    absl::StrAppend(&rules, "insert rule inet netavark FORWARD ", side, kBridge,
                    " ct status dnat accept\n");
  }
  return RunTool("nftables", {"nft", "-f", "-"}, rules).status();
}

std::string NetavarkRemovals() {
  const Strings lines = absl::StrSplit(NetavarkChain("FORWARD"), '\n');
  std::string commands;
  for (const std::string& line : lines) {
    if (!absl::StrContains(line, absl::StrCat(kBridge, "\" ct status dnat accept # handle"))) {
      continue;
    }
    absl::StrAppend(&commands, "delete rule inet netavark FORWARD",
                    line.substr(line.rfind('#') + 1), "\n");
  }
  return commands;
}

}  // namespace

absl::Status Firewall::Check() {
  STELE_TRY(RunTool("nftables", {"nft", "list", "tables"}).status());
  return LoadBridgeFilter(true);
}

absl::Status Firewall::Apply(const Plan& plan, bool thorough) {
  std::string rules = Ruleset(plan);
  const bool is_disturbed = IsDisturbed();
  absl::Status status;
  if (plan.is_active) status = PrepareKernel();
  if (plan.is_active && (thorough || is_disturbed)) {
    const std::string listing = IptablesListing();
    status.Update(OpenIptables(listing));
    const std::string chains =
        RunTool("nftables", {"nft", "--json", "list", "chains"}).value_or("");
    status.Update(OpenNetavark(chains));
    others_ = FirewallsIn(listing, chains);
  }
  if (rules == applied_ && !IsDisturbed()) return status;
  applied_.clear();
  const uint32_t before = RulesetGeneration();
  absl::Status loaded = RunTool("nftables", {"nft", "-f", "-"}, rules).status();
  if (!loaded.ok()) {
    // The table may have chains of the same names from another version.
    loaded = RunTool("nftables", {"nft", "-f", "-"}, kDeleteTable + rules).status();
  }
  if (!loaded.ok()) return loaded;
  applied_ = std::move(rules);
  generation_ = before == 0 ? 0 : before + 1;
  return status;
}

absl::Status Firewall::Remove() {
  absl::Status status =
      RunTool("nftables", {"nft", "-f", "-"}, kDeleteTable + NetavarkRemovals()).status();
  for (const Strings& call : IptablesRemovals(IptablesListing())) {
    status.Update(Iptables(call).status());
  }
  Iptables(RawExemption("-D")).IgnoreError();  // most hosts do not have it
  return status;
}

bool Firewall::IsDisturbed() const { return RulesetGeneration() != generation_; }

}  // namespace stele::fleet::network
