#include "src/fleet/health/firewall_commands.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace stele::fleet {
namespace {

// The arguments of each call, by the firewall or by the hook of a chain of nftables.
using Openings = std::multimap<std::string, std::string>;

constexpr char kTrustedZone[] =
    "--zone=trusted --add-interface=stelenet0 --add-interface=stelenet-vx "
    "--add-interface=stelenet-wg";

// The names come from a record, and an operator pastes the result into a root shell.
bool IsSafeInShell(const std::string& text) {
  return std::ranges::all_of(text, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == ' ' || c == '_' || c == '-' || c == '.';
  });
}

std::string CommandFor(const Strings& firewalls, const Openings& openings, int64_t port = 0) {
  Strings calls;
  for (const std::string& firewall : firewalls) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(firewall, absl::MaxSplits(' ', 1));
    for (const auto& [kind, rule] : openings) {
      if (kind != parts.first || !IsSafeInShell(firewall)) continue;
      if (kind == "ufw") {
        calls.push_back("ufw " + rule);
      } else if (kind == "firewalld") {
        calls.push_back(absl::StrCat("firewall-cmd ", rule, "; firewall-cmd --permanent ", rule));
      } else if (kind == "iptables") {
        calls.push_back(absl::StrCat("iptables -I ", rule, " -j ACCEPT"));
      } else {
        calls.push_back(absl::StrCat("nft insert rule ", parts.second, " '", rule, " accept'"));
      }
    }
  }
  return absl::StrReplaceAll(absl::StrJoin(calls, "; "), {{"$port", absl::StrCat(port)}});
}

}  // namespace

std::string OpenTunnelCommand(const Strings& firewalls, int64_t port) {
  return CommandFor(firewalls,
                    {{"ufw", "prepend allow $port/udp"},
                     {"ufw", "prepend allow out $port/udp"},
                     {"firewalld", "--add-port=$port/udp"},
                     {"iptables", "INPUT -p udp --dport $port"},
                     {"iptables", "OUTPUT -p udp --dport $port"},
                     {"input", "udp dport $port"},
                     {"output", "udp dport $port"}},
                    port);
}

std::string OpenTcpPortCommand(const Strings& firewalls, int64_t port) {
  return CommandFor(firewalls,
                    {{"ufw", "allow $port/tcp"},
                     {"firewalld", "--add-port=$port/tcp"},
                     {"iptables", "INPUT -p tcp --dport $port"},
                     {"input", "tcp dport $port"}},
                    port);
}

std::string OpenDnsCommand(const Strings& firewalls) {
  return CommandFor(firewalls,
                    {{"ufw", "prepend allow in on stelenet0 to any port 53"},
                     {"firewalld", kTrustedZone},
                     {"iptables", "INPUT -i stelenet0 -p udp --dport 53"},
                     {"iptables", "INPUT -i stelenet0 -p tcp --dport 53"},
                     {"input", "iifname stelenet0 meta l4proto { tcp, udp } th dport 53"}});
}

std::string OpenForwardingCommand(const Strings& firewalls) {
  return CommandFor(firewalls, {{"ufw", "route prepend allow in on stelenet+"},
                                {"ufw", "route prepend allow out on stelenet+"},
                                {"firewalld", kTrustedZone},
                                {"iptables", "FORWARD -i stelenet+"},
                                {"iptables", "FORWARD -o stelenet+"},
                                {"forward", "iifname \"stelenet*\""},
                                {"forward", "oifname \"stelenet*\""}});
}

}  // namespace stele::fleet
