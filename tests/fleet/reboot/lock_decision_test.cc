#include "src/fleet/reboot/lock_decision.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"

namespace stele::fleet::reboot {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// m1 to mN, healthy, with m1 leading.
Voters Cluster(uint64_t size) {
  Voters voters;
  for (uint64_t i = 1; i <= size; ++i) {
    voters.push_back({.id = 0xa0 + i,
                      .name = absl::StrCat("m", i),
                      .hosts = {absl::StrCat("h", i, ".example"), absl::StrCat("192.0.2.", i),
                                absl::StrCat("fd00::", i), "127.0.0.1", "localhost"},
                      .leads = i == 1});
  }
  return voters;
}

Strings MembersOn(const Claim& claim) {
  Strings names;
  for (const Voter& voter : VotersOn(claim, Cluster(3))) names.push_back(voter.name);
  return names;
}

LockState HeldBy(const Holder& holder) { return {{{.name = "other", .holders = {holder}}}}; }

TEST(RebootDecisionTest, MatchesAHostToItsMembers) {
  for (const Claim& claim : std::vector<Claim>{{"m2"},
                                               {"M2.example"},
                                               {"h2"},
                                               {"192.0.2.2"},
                                               {"x", "", {"::ffff:192.0.2.2"}},
                                               {"x", "", {"FD00:0::2"}},
                                               {"m1", "m2"},
                                               {"m1", "a2"}}) {
    EXPECT_THAT(MembersOn(claim), ElementsAre("m2")) << claim.id;
  }
  for (const Claim& claim : std::vector<Claim>{
           {"m"}, {"h2.other"}, {"192"}, {"localhost", "", {"127.0.0.1"}}, {"m1", kNoMember}}) {
    EXPECT_THAT(MembersOn(claim), IsEmpty()) << claim.id;
  }
  EXPECT_THAT(MembersOn({"m1", "", {"192.0.2.3"}}), ElementsAre("m1", "m3"));
}

TEST(RebootDecisionTest, AGroupHasALimitAndWindows) {
  const absl::Time midnight = absl::UnixEpoch();
  Group group = {.name = "g", .max = 2, .holders = {{{"a"}}}};
  EXPECT_FALSE(CheckGroup(group, midnight)->has_value());
  group.max = 1;
  EXPECT_THAT(CheckGroup(group, midnight)->value().message, HasSubstr("held by \"a\""));
  group.max = 0;
  EXPECT_THAT(CheckGroup(group, midnight)->value().message, HasSubstr("allows no holders"));
  group.windows = {"01:00-02:00"};
  EXPECT_EQ(CheckGroup(group, midnight)->value().reason, Refusal::Reason::kOutsideWindow);
  group.time_zone = "Nowhere";
  EXPECT_FALSE(CheckGroup(group, midnight).ok());
}

TEST(RebootDecisionTest, GrantsExactlyWhileAMajorityRemains) {
  enum Condition { kHealthy, kUnhealthy, kHeld, kHeldAndUnhealthy, kConditions };
  for (uint64_t size = 1, combinations = 1; size <= 5; ++size, combinations *= kConditions) {
    for (uint64_t combination = 0; combination < combinations; ++combination) {
      Voters voters = Cluster(size);
      LockState state;
      size_t remaining = 0;
      for (uint64_t i = 1, rest = combination; i < size; ++i, rest /= kConditions) {
        const uint64_t condition = rest % kConditions;
        if (condition == kHealthy) ++remaining;
        if (condition == kUnhealthy || condition == kHeldAndUnhealthy) voters[i].problem = "down";
        if (condition >= kHeld) state.FindOrAdd(voters[i].name).holders = {{{voters[i].name}}};
      }
      EXPECT_EQ(!CheckQuorum(state, {"m1"}, voters), 2 * remaining > size)
          << size << " " << combination;
      EXPECT_FALSE(CheckQuorum(state, {"worker"}, voters));
    }
  }
}

TEST(RebootDecisionTest, ARefusalNamesEachMissingMember) {
  Voters voters = Cluster(3);
  voters[2].problem = "down";
  // The holder no longer matches m2, but did when it got the lock.
  EXPECT_THAT(CheckQuorum(HeldBy({{"x"}, {"m2"}}), {"m1"}, voters).value().message,
              HasSubstr("would keep 0 (m1 is on this host; m2 is on \"x\", which holds the lock of "
                        "group other; m3 is unhealthy: down)"));
}

TEST(RebootDecisionTest, LeadershipGoesToAHealthyMemberThatStays) {
  Voters voters = Cluster(5);
  voters[2].problem = "down";
  EXPECT_EQ(PlanLeaderMove(HeldBy({{"m2"}}), {"m1"}, voters).value().to.name, "m4");
  EXPECT_EQ(PlanLeaderMove(HeldBy({{"m1"}}), {"m2"}, voters).value().from.name, "m1");
  EXPECT_FALSE(PlanLeaderMove({}, {"m2"}, voters));
  EXPECT_FALSE(PlanLeaderMove({}, {"m1"}, Cluster(1)));
}

TEST(RebootStateTest, HasAStableStoredForm) {
  const LockState state = {{{"g",
                             0,
                             {"01:00-02:00"},
                             "Asia/Tokyo",
                             {{{"a", "m1", {"h"}}, {"m1"}, absl::FromTimeT(1)}}}}};
  const std::string text = EncodeLockState(state);
  EXPECT_EQ(text, R"({"format":1,"groups":[{"holders":[{"addresses":["h"],"id":"a","member":"m1",)"
                  R"("members":["m1"],"since":"1970-01-01T00:00:01Z"}],"max":0,"name":"g",)"
                  R"("time_zone":"Asia/Tokyo","windows":["01:00-02:00"]}]})");
  EXPECT_EQ(DecodeLockState(text).value(), state);
  EXPECT_THAT(
      std::string(DecodeLockState(R"({"format":1,"groups":[{"max":-1}]})").status().message()),
      HasSubstr("groups[0].max"));
}

}  // namespace
}  // namespace stele::fleet::reboot
