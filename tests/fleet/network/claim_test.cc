#include "src/fleet/network/claim.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "tests/fleet/network/example.h"

namespace stele::fleet::network {
namespace {

using ::testing::HasSubstr;

Applicant HostNamed(const std::string& name, const std::string& address = "192.0.2.9") {
  return {{name, Ip(address), 1420}};
}

// The subnet or the problem, then each write with the revision that it compares.
std::string Decided(const View& view, const Applicant& applicant) {
  const ClaimStep step = DecideClaim(view, applicant);
  std::string text = step.subnet ? step.subnet->Text() : step.problem;
  for (size_t i = 0; i < step.transaction.writes.size(); ++i) {
    const Write& write = step.transaction.writes[i];
    EXPECT_EQ(step.transaction.guards.at(i).key, write.key);
    EXPECT_EQ(write.lease, 0);
    absl::StrAppend(&text, write.value ? " put " : " delete ",
                    write.key.substr(write.key.rfind('/') + 1), "@",
                    step.transaction.guards[i].equals);
  }
  return text;
}

TEST(NetworkClaim, FollowsTheRecordsAndTheFlags) {
  const struct {
    const char* situation;
    void (*change)(View&, Applicant&);
    const char* expected;
  } cases[] = {
      {"its own claim", [](View&, Applicant&) {}, "10.80.21.0/24"},
      {"a new fleet", [](View& view, Applicant&) { view = {}; }, " put settings@0"},
      {"malformed settings", [](View& view, Applicant&) { view.settings.reset(); },
       "/stele/fleet/network/settings is malformed; correct it"},
      {"a claim that was freed",
       [](View& view, Applicant& host) {
         view.claims.erase(Ip("10.80.21.0"));
         host.former_subnet = Net("10.80.21.0/24");
       },
       " put 10.80.21.0@0"},
      {"another MTU", [](View&, Applicant& host) { host.claim.mtu = 8920; },
       "10.80.21.0/24 put 10.80.21.0@7"},
      {"another agent with its name",
       [](View&, Applicant& host) { host.claim.address = Ip("192.0.2.9"); }, ""},
      {"a new address",
       [](View&, Applicant& host) {
         host.claim.address = Ip("192.0.2.9");
         host.is_registered = true;
       },
       "10.80.21.0/24 put 10.80.21.0@7"},
      {"a late second claim",
       [](View& view, Applicant& host) {
         view.claims[Ip("10.80.16.0")] = {host.claim, 9};
         host.former_subnet = Net("10.80.21.0/24");
       },
       "10.80.21.0/24 delete 10.80.16.0@9"},
      {"routes elsewhere",
       [](View&, Applicant& host) {
         host.routes = {Net("0.0.0.0/1"), Net("10.88.0.0/16")};
       },
       "10.80.21.0/24"},
  };
  for (const auto& each : cases) {
    View view = ThreeHosts();
    Applicant host = HostNamed("h1", "192.0.2.1");
    each.change(view, host);
    EXPECT_EQ(Decided(view, host), each.expected) << each.situation;
  }
}

TEST(NetworkClaim, RefusesOverlapsAndFlagsThatDisagree) {
  for (const std::string route : {"10.0.0.0/8", "10.87.255.0/24"}) {
    Applicant host = HostNamed("h4");
    host.routes = {Net(route)};
    EXPECT_THAT(Decided(ThreeHosts(), host), HasSubstr("overlaps the host's route to " + route));
    EXPECT_THAT(Decided({}, host), ::testing::EndsWith("with --network-range"));
  }
  Applicant host = HostNamed("h4");
  host.mode = Mode::kWireguard;
  EXPECT_THAT(Decided(ThreeHosts(), host), HasSubstr(R"("mode":"wireguard")"));
}

TEST(NetworkClaim, NeverHidesWhatTheHostNeeds) {
  Applicant host = HostNamed("h1", "192.0.2.1");
  for (const std::string address : {"10.80.0.5", "10.80.21.5", "10.82.0.5"}) {
    host.vital = {{Ip(address), "the store"}};
    EXPECT_EQ(DecideClaim(ThreeHosts(), host).must_withdraw, address != "10.82.0.5");
    EXPECT_THAT(*DecideClaim({}, host).transaction.writes.at(0).value, HasSubstr("10.208.0.0/13"));
  }
  host.policy_routes = {Net("10.0.0.0/8")};
  EXPECT_THAT(Decided(ThreeHosts(), host), HasSubstr("would hide the host's route to 10.0.0.0/8"));
}

TEST(NetworkClaim, GivesEachSubnetOnceUntilNoneIsLeft) {
  View view = {true, true, true, Settings{Net("10.80.0.0/19")}};
  for (int i = 0; i < 16; ++i) {
    const ClaimStep step = DecideClaim(view, HostNamed(absl::StrCat("host", i * 7)));
    const Write& write = step.transaction.writes.at(0);
    EXPECT_THAT(view.Apply({.entries = {{write.key, write.value}}}), ::testing::IsEmpty());
  }
  ASSERT_EQ(view.claims.size(), 16);
  EXPECT_EQ(view.claims.begin()->first, Ip("10.80.16.0"));
  EXPECT_THAT(Decided(view, HostNamed("last")), HasSubstr("are taken"));
}

TEST(NetworkView, SkipsMalformedRecords) {
  for (const char* fields :
       {R"("host":"a b","address":"192.0.2.1","mtu":1420)",
        R"("host":"a","address":"::1","mtu":1420)",
        R"("host":"a","address":"192.0.2.1 }; flush ruleset","mtu":1420)",
        R"("host":"a","address":"192.0.2.1")",
        R"("host":"a","address":"192.0.2.1","mtu":1420,"public_key":"x\nEndpoint = 1")"}) {
    View view = ThreeHosts();
    AddJob(view, "web", "", {{"net"}}, {});
    const Entry entry = {ClaimKey(Ip("10.80.22.0")), absl::StrCat(R"({"format":1,)", fields, "}")};
    EXPECT_EQ(view.Apply({.entries = {entry}}).size(), 1) << fields;
    EXPECT_EQ(PlanOfH1(view).peers.size(), 1) << fields;
  }
  for (const char* range :
       {"", "10.80.0.0", "10.80.0.1/13", "10.80.0.0/20", "0.0.0.0/8", "127.0.0.0/8", "fd00::/16"}) {
    EXPECT_FALSE(ParseRange(range).ok()) << range;
  }
}

}  // namespace
}  // namespace stele::fleet::network
