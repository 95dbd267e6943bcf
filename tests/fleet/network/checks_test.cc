// What the probes' results mean, and how the network shares a host with others.
#include "src/fleet/network/checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "src/fleet/network/host_firewall.h"
#include "src/fleet/network/overlap.h"
#include "tests/fleet/network/example.h"

namespace stele::fleet::network {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

View WithProbeOnH2() {
  View view = ThreeHosts();
  AddJob(view, "web", "a", {{"net"}}, {"21.254"}, {{80, 8080}});
  view.claims[Ip("10.80.22.0")].claim.probe = {Ip("10.80.22.254"), "id"};
  return view;
}

Strings Joined(const std::vector<Strings>& calls) {
  Strings lines;
  for (const Strings& call : calls) lines.push_back(absl::StrJoin(call, " "));
  return lines;
}

TEST(NetworkChecks, NameTheCauseOfLostPackets) {
  const std::multimap<std::string, bool (*)(const Check&)> cases = {
      {" ", [](const Check&) { return true; }},
      {"tunnel ", [](const Check&) { return false; }},
      {"tunnel ", [](const Check& each) { return each.origin == Origin::kOutside; }},
      {"filtered tcp", [](const Check& each) { return each.protocol == Protocol::kUdp; }},
      {"filtered udp", [](const Check& each) { return each.protocol == Protocol::kTcp; }},
      {"ingress tcp", [](const Check& each) { return each.origin == Origin::kInside; }},
      {"mtu 1280", [](const Check& each) { return each.packet_bytes <= 1230; }}};
  const Plan plan = PlanOfH1(WithProbeOnH2());
  for (const auto& [expected, passes] : cases) {
    Checks checks = PeerChecks(plan, plan.peers[0]);
    for (Check& check : checks) check.has_passed = passes(check);
    for (const Check& check : SmallerPackets(checks)) {
      checks.emplace_back(check).has_passed = passes(check);
    }
    const NetworkFault found = PeerFault(checks).value_or(NetworkFault());
    EXPECT_EQ(found.kind + " " + found.detail, expected);
  }
}

TEST(NetworkChecks, ProbesYieldToInstancesAndSkipOldAgents) {
  View view = WithProbeOnH2();
  AddJob(view, "db", "b", {{"other"}}, {"22.254"});
  const Plan plan = PlanOfH1(view);
  EXPECT_EQ(plan.probe, Ip("10.80.21.253"));
  for (const Peer& peer : plan.peers) EXPECT_THAT(PeerChecks(plan, peer), IsEmpty());
}

TEST(NetworkOverlap, ASubnetThatWouldHideTheStoreIsNotRouted) {
  const Plan plan = MakePlan(WithProbeOnH2(), {.subnet = Net("10.80.21.0/24"),
                                               .vital = {{Ip("10.80.22.9"), "the store"}}});
  EXPECT_THAT(UsedSubnets(plan),
              ElementsAre(Net("10.80.0.0/20"), Net("10.80.21.0/24"), Net("10.80.23.0/24")));
  EXPECT_THAT(plan.faults, ElementsAre(::testing::Field(&NetworkFault::peer, "h2")));
}

TEST(NetworkOverlap, FindsTheMachinesThatAreConnected) {
  EXPECT_THAT(ConnectedPeers("sl local_address rem_address st\n"
                             "0: 010200C0:0016 0500520A:9000 01\n"
                             "1: 010200C0:0016 0600520A:9000 06\n"
                             "2: 0115500A:9000 0100500A:0050 01\n"
                             "3: 0000000000000000FFFF0000010200C0:0016 "
                             "0000000000000000FFFF00000700520A:9000 01\n",
                             Net("10.80.21.0/24")),
              ElementsAre(Ip("10.82.0.5"), Ip("10.82.0.7")));
}

TEST(HostFirewall, RulesGoBeforeAFinalRefusalAndAfterAllOthers) {
  const std::string own = "-A FORWARD -i stelenet+ -j ACCEPT\n-A FORWARD -o stelenet+ -j ACCEPT\n";
  const std::string other = "-A FORWARD -s 192.0.2.9/32 -j DROP\n";
  const std::string refusal = "-A FORWARD -j REJECT --reject-with icmp-host-prohibited\n";
  EXPECT_THAT(
      Joined(MissingIptablesRules(other + refusal + own)),
      ElementsAre("-I FORWARD 2 -i stelenet+ -j ACCEPT", "-I FORWARD 2 -o stelenet+ -j ACCEPT"));
  EXPECT_THAT(MissingIptablesRules(other + own + refusal + own), IsEmpty());
  EXPECT_THAT(MissingIptablesRules(refusal + other + own), IsEmpty());
  EXPECT_EQ(IptablesRemovals(other + own + refusal + own).size(), 4);
}

TEST(HostFirewall, FindsThoseThatCanDrop) {
  EXPECT_THAT(FirewallsIn("-P INPUT ACCEPT\n-N ufw-before-input\n", "?"), IsEmpty());
  EXPECT_THAT(FirewallsIn("-P INPUT DROP\n", R"({"nftables":[{"metainfo":{}},
      {"chain":{"family":"ip","table":"filter","name":"INPUT","type":"filter","hook":"input"}},
      {"chain":{"family":"inet","table":"stele","name":"input","type":"filter","hook":"input"}},
      {"chain":{"family":"inet","table":"firewalld","name":"a","type":"filter","hook":"input"}},
      {"chain":{"family":"inet","table":"site","name":"b","type":"filter","hook":"forward"}}]})"),
              ElementsAre("firewalld", "forward inet site b", "iptables"));
}

}  // namespace
}  // namespace stele::fleet::network
