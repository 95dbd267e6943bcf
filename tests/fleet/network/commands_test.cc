// What a plan becomes. network_test.py shows that the programs accept it, and what it does.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "src/fleet/network/device_commands.h"
#include "src/fleet/network/host_firewall.h"
#include "src/fleet/network/proxy_config.h"
#include "src/fleet/network/ruleset.h"
#include "tests/fleet/network/example.h"

namespace stele::fleet::network {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

View WithWeb() {
  View view = ThreeHosts();
  AddJob(view, "web", "a", {{"net"}}, {"21.2", "22.2"}, {{80, 8080}, {53, 53, "udp"}},
         {{"*.example", 80, 443}});
  return view;
}

TEST(NetworkCommands, RulesHaveAddressesAndNoNames) {
  const std::string rules = Ruleset(PlanOfH1(WithWeb()));
  for (const char* rule :
       {"udp dport 2391 ip saddr { 192.0.2.2, 192.0.2.3 } accept",
        "ip saddr { 10.80.21.2, 10.80.22.2 } ip daddr { 10.80.21.2, 10.80.22.2 } accept",
        "ip daddr 10.80.0.1 dnat ip to numgen random mod 2 map { 0 : 10.80.21.2, 1 : 10.80.22.2 "
        "}"}) {
    EXPECT_THAT(rules, HasSubstr(rule));
  }
  for (const char* text : {"web", "example", "$", "{  }", "delete"}) {
    EXPECT_THAT(rules, Not(HasSubstr(text)));
  }
  for (const char* text : {"nat", "ct "}) {
    EXPECT_THAT(Ruleset(PlanOfH1(ThreeHosts())), Not(HasSubstr(text)));
  }
}

TEST(NetworkCommands, IptablesGetsEachRuleOnce) {
  for (std::string listing : {"-P FORWARD DROP\n", "-N DOCKER-USER\n"}) {
    const std::vector<Strings> calls = MissingIptablesRules(listing);
    EXPECT_EQ(calls.size(), listing[1] == 'P' ? 2 : 6);
    for (const Strings& call : calls) {
      listing += "-A " + absl::StrJoin(call.begin() + 1, call.end(), " ") + "\n";
    }
    EXPECT_THAT(MissingIptablesRules(listing), IsEmpty());
  }
}

TEST(NetworkCommands, UdpFlowsEndWithTheirTarget) {
  const Plan both = PlanOfH1(WithWeb());
  const std::set<Ipv4> host = {Ip("192.0.2.1")};
  EXPECT_THAT(StaleFlows(both, both, {Ip("192.0.2.1"), Ip("192.0.2.9")}, true),
              ElementsAre(::testing::Contains("192.0.2.1"), ::testing::Contains("192.0.2.9")));
  EXPECT_THAT(StaleFlows(both, both, host, false), IsEmpty());
  EXPECT_THAT(StaleFlows(both, PlanOfH1(WithWeb(), {"web-1"}), host, false),
              ElementsAre(::testing::Contains("10.80.22.2")));
  EXPECT_THAT(StaleFlows(PlanOfH1(ThreeHosts()), both, host, false),
              ElementsAre(::testing::Contains("53")));
}

TEST(NetworkCommands, OnlyWhatDiffersIsChanged) {
  const HostDevices devices = ParseDevices(
      R"([{"ifname":"stelenet-vx","mtu":1420,"flags":["UP"],"addr_info":[{"local":"10.80.21.1"}]},
          {"ifname":"veth0","master":"stelenet0","linkinfo":{"info_slave_data":{"hairpin":true}}},
          {"ifname":"veth1","master":"stelenet0"}, {"ifname":"veth2","master":"docker0"}])",
      R"([{"dst":"default","dev":"eth0"}, {"dst":"10.80.0.0/20","dev":"stelenet-vx"},
          {"dst":"10.80.22.0/24","dev":"stelenet-vx","metrics":[{"mtu":1420}]},
          {"dst":"10.80.24.0/24","dev":"stelenet-vx"}])");
  EXPECT_EQ(
      TunnelCommands(PlanOfH1(WithWeb()), devices),
      "route replace 10.80.23.0/24 dev stelenet-vx src 10.80.21.1 mtu 1420 via 10.80.23.1 onlink\n"
      "route delete 10.80.24.0/24 dev stelenet-vx\n");
  EXPECT_EQ(TunnelCommands(PlanOfH1(ThreeHosts()), devices),
            "link set stelenet-vx mtu 1420 down\n");
  EXPECT_EQ(HairpinCommands(devices), "link set dev veth1 type bridge_slave hairpin on\n");
}

TEST(NetworkCommands, WireguardKnowsThePeersThatHaveAKey) {
  View view = WithWeb();
  view.claims[Ip("10.80.23.0")].claim.public_key = "KEY";
  EXPECT_EQ(WireguardConfig(PlanOfH1(view), "OWN"),
            "[Interface]\nPrivateKey = OWN\nListenPort = 2392\n"
            "[Peer]\nPublicKey = KEY\nEndpoint = 192.0.2.3:2392\nAllowedIPs = 10.80.23.0/24\n");
}

TEST(NetworkCommands, TheProxyDoesNotChangeWithTheInstances) {
  const std::string config = ProxyConfig(PlanOfH1(WithWeb()));
  EXPECT_THAT(config,
              HasSubstr("use_backend tls-10.80.0.1:443 if { req.ssl_sni -i -m end .example }"));
  EXPECT_EQ(ProxyPorts(config).size(), 2);
  EXPECT_EQ(config, ProxyConfig(PlanOfH1(WithWeb(), {"web-2"})));
  EXPECT_EQ(ProxyConfig(PlanOfH1(ThreeHosts())), "");
}

}  // namespace
}  // namespace stele::fleet::network
