#include "src/fleet/network/firewall.h"

#include <filesystem>

#include "src/fleet/network/kernel.h"
#include "src/fleet/network/ruleset.h"
#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

// Without this module, the rules would not see the traffic between the containers of a host.
absl::Status LoadBridgeFilter(bool is_trial) {
  std::error_code ignored;
  if (std::filesystem::exists("/proc/sys/net/bridge", ignored)) return absl::OkStatus();
  return RunTool("kmod", {"modprobe", is_trial ? "--dry-run" : "--", "br_netfilter"}).status();
}

absl::Status PrepareKernel() {
  absl::Status status = LoadBridgeFilter(false);
  status.Update(SwitchOn("bridge/bridge-nf-call-iptables"));
  status.Update(SwitchOn("bridge/bridge-nf-call-ip6tables"));
  status.Update(SwitchOn("ipv4/ip_forward"));
  return status;
}

absl::Status OpenIptables() {
  // It fails where nftables has a table `filter` that iptables did not make, and so does not use.
  const absl::StatusOr<std::string> listing = RunTool("iptables", {"iptables", "-w", "-S"});
  if (!listing.ok()) return absl::OkStatus();
  absl::Status status;
  for (Words& call : MissingIptablesRules(*listing)) {
    call.insert(call.begin(), {"iptables", "-w"});
    status.Update(RunTool("iptables", call).status());
  }
  return status;
}

}  // namespace

absl::Status Firewall::Check() {
  absl::Status status = RunTool("nftables", {"nft", "list", "tables"}).status();
  if (status.ok()) status = LoadBridgeFilter(true);
  return status;
}

absl::Status Firewall::Apply(const Plan& plan, bool thorough) {
  std::string rules = Ruleset(plan);
  const bool is_disturbed = IsDisturbed();
  absl::Status status;
  if (plan.is_active) status = PrepareKernel();
  if (plan.is_active && (thorough || is_disturbed)) status.Update(OpenIptables());
  if (rules == applied_ && !IsDisturbed()) return status;
  applied_.clear();
  const uint32_t before = RulesetGeneration();
  absl::Status loaded = RunTool("nftables", {"nft", "-f", "-"}, rules).status();
  if (!loaded.ok()) {
    // The table may have chains of the same names from another version.
    loaded = RunTool("nftables", {"nft", "-f", "-"},
                     "add table inet stele\ndelete table inet stele\n" + rules)
                 .status();
  }
  if (!loaded.ok()) return loaded;
  applied_ = std::move(rules);
  generation_ = before == 0 ? 0 : before + 1;
  return status;
}

bool Firewall::IsDisturbed() const { return RulesetGeneration() != generation_; }

}  // namespace stele::fleet::network
