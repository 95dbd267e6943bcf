#include "src/fleet/network/host_firewall.h"

#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"
#include "src/fleet/network/layout.h"

namespace stele::fleet::network {
namespace {

struct IptablesRule {
  std::string chain;
  std::string text;
};

std::vector<IptablesRule> OwnIptablesRules() {
  std::vector<IptablesRule> rules = {
      {"FORWARD", absl::StrCat("-i ", kDevicePrefix, "+ -j ACCEPT")},
      {"FORWARD", absl::StrCat("-o ", kDevicePrefix, "+ -j ACCEPT")},
      {"DOCKER-FORWARD", absl::StrCat("-o ", kBridge, " -j ACCEPT")}};
  // Docker drops everything between two of its bridges, also what came through a published port.
  for (const char* bridge : {"docker0", "br-+"}) {
    constexpr char kAccept[] = " -m conntrack --ctstate DNAT -j ACCEPT";
    rules.push_back({"DOCKER-USER", absl::StrCat("-i ", bridge, " -o ", kBridge, kAccept)});
    rules.push_back({"DOCKER-USER", absl::StrCat("-i ", kBridge, " -o ", bridge, kAccept)});
  }
  return rules;
}

Strings RulesOfChain(const std::string& listing, const std::string& chain) {
  const std::string prefix = absl::StrCat("-A ", chain, " ");
  Strings rules;
  for (absl::string_view line : absl::StrSplit(listing, '\n')) {
    if (absl::ConsumePrefix(&line, prefix)) rules.emplace_back(line);
  }
  return rules;
}

// The index of a rule that refuses everything and so stands for the chain's policy, or the number
// of rules. Only the agent's own may follow it: one further up was put there to stop all traffic.
size_t FinalRefusal(const Strings& rules) {
  size_t end = rules.size();
  while (end > 0 && absl::StrContains(rules[end - 1], kDevicePrefix)) --end;
  const bool refuses =
      end > 0 && (rules[end - 1] == "-j DROP" || rules[end - 1].starts_with("-j REJECT"));
  return refuses ? end - 1 : rules.size();
}

Strings IptablesCall(const std::string& text) { return absl::StrSplit(text, ' '); }

}  // namespace

std::vector<Strings> MissingIptablesRules(const std::string& listing) {
  std::vector<Strings> calls;
  for (const auto& [chain, text] : OwnIptablesRules()) {
    Strings rules = RulesOfChain(listing, chain);
    std::string place = "-I " + chain;
    if (chain == "FORWARD") {
      // As late as possible, so that the administrator's own rules still count.
      const size_t end = FinalRefusal(rules);
      place = end == rules.size() ? "-A FORWARD" : absl::StrCat("-I FORWARD ", end + 1);
      rules.resize(end);
    } else if (!absl::StrContains(listing, absl::StrCat("-N ", chain, "\n")) ||
               (chain == "DOCKER-FORWARD" && !DockerShieldsBridge(listing))) {
      continue;
    }
    if (!IsAmong(text, rules)) calls.push_back(IptablesCall(absl::StrCat(place, " ", text)));
  }
  return calls;
}

bool DockerShieldsBridge(const std::string& listing) {
  return absl::StrContains(listing, absl::StrCat("! -i ", kBridge, " -o ", kBridge, " -j DROP"));
}

Strings RawExemption(const std::string& action) {
  return IptablesCall(
      absl::StrCat("-t raw ", action, " PREROUTING -i ", kDevicePrefix, "-+ -j ACCEPT"));
}

std::vector<Strings> IptablesRemovals(const std::string& listing) {
  std::vector<Strings> calls;
  for (const auto& [chain, text] : OwnIptablesRules()) {
    for (const std::string& rule : RulesOfChain(listing, chain)) {
      if (rule == text) calls.push_back(IptablesCall(absl::StrCat("-D ", chain, " ", text)));
    }
  }
  return calls;
}

Strings FirewallsIn(const std::string& listing, const std::string& chains) {
  std::set<std::string> found;
  // ufw leaves its first chains behind when it is disabled, but empties them.
  if (!RulesOfChain(listing, "ufw-before-input").empty()) {
    found.insert("ufw");
  } else if (absl::StrContains(listing, "-N INPUT_ZONES")) {
    found.insert("firewalld");
  } else if (absl::StrContains(listing, " DROP") || absl::StrContains(listing, " REJECT")) {
    found.insert("iptables");
  }
  const Json parsed = Json::parse(chains, nullptr, /*allow_exceptions=*/false);
  for (const Json& entry : parsed.is_object() ? parsed.value("nftables", Json()) : Json()) {
    const Json chain = entry.value("chain", Json::object());
    const std::string hook = chain.value("hook", "");
    const std::string family = chain.value("family", "");
    const std::string table = chain.value("table", "");
    const std::string name = chain.value("name", "");
    const bool filters = chain.value("type", "") == "filter" &&
                         IsAmong(hook, {"input", "forward", "output"}) &&
                         IsAmong(family, {"ip", "inet"});
    const bool is_of_iptables = family == "ip" && IsAmong(name, {"INPUT", "FORWARD", "OUTPUT"}) &&
                                IsAmong(table, {"filter", "raw", "mangle", "security"}) &&
                                !listing.empty();
    if (!filters || is_of_iptables || IsAmong(table, {"stele", "netavark", "docker-bridges"})) {
      continue;
    }
    found.insert(table == "firewalld" ? table
                                      : absl::StrCat(hook, " ", family, " ", table, " ", name));
  }
  return {found.begin(), found.end()};
}

}  // namespace stele::fleet::network
