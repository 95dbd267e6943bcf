#include "src/features/spares/spares.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace stele::server {
namespace {

using stelepb::SpareReport;

// Member 1 leads the voters 1 to 3, and 4 is a spare. The period is ten minutes.
class PlanSparesTest : public ::testing::Test {
 protected:
  PlanSparesTest() {
    facts_.now = absl::Hours(100);
    facts_.unix_ms = 1000;
    facts_.settings.policy.set_voters(3);
    facts_.settings.policy.set_replace_after_ms(600'000);
    for (std::uint64_t id = 1; id <= 4; ++id) Add(id, id == 4);
    facts_.contacts.erase(1);
  }

  void Add(std::uint64_t id, bool is_spare) {
    stelepb::MemberRecord& member = facts_.members.emplace_back();
    member.set_id(id);
    member.set_name("m" + std::to_string(id));
    member.set_is_learner(is_spare);
    facts_.contacts[id] = {facts_.now, absl::ZeroDuration()};
  }
  void Silence(std::uint64_t id, absl::Duration time) {
    facts_.contacts[id] = {facts_.now - time, std::nullopt};
  }
  // The promoted member and the replaced one.
  std::pair<int, int> Change() const {
    const SparePlan plan = PlanSpares(facts_);
    return {static_cast<int>(plan.promoted), static_cast<int>(plan.replaced)};
  }
  SpareReport::SilentVoter Row() const { return PlanSpares(facts_).report.silent_voters(0); }

  static constexpr std::pair<int, int> kNone = {0, 0};
  SpareFacts facts_;
};

TEST_F(PlanSparesTest, ReplacesOnlyAfterThePeriod) {
  EXPECT_EQ(Change(), kNone);
  Silence(3, absl::Minutes(4));
  EXPECT_EQ(Change(), kNone);
  EXPECT_EQ(Row().replaced_in_ms(), 360'000);
  Silence(3, absl::Minutes(10));
  EXPECT_EQ(Change(), std::pair(4, 3));
}

TEST_F(PlanSparesTest, NeverRemovesAVoterWithoutAHealthySpare) {
  Silence(3, absl::Hours(1));
  facts_.contacts[4].healthy_since = facts_.now - absl::Seconds(9);
  EXPECT_EQ(Change(), kNone);
  Silence(4, absl::Hours(1));
  EXPECT_EQ(Change(), kNone);
  EXPECT_EQ(Row().obstacle(), SpareReport::NO_SPARE);
}

TEST_F(PlanSparesTest, NamesEachObstacle) {
  Silence(3, absl::Hours(1));
  facts_.rebooting = {"m3"};
  EXPECT_EQ(Row().obstacle(), SpareReport::REBOOT_LOCK);
  EXPECT_EQ(Change(), kNone);
  facts_.rebooting.clear();
  facts_.settings.policy.set_hold_until_ms(1001);
  EXPECT_EQ(Row().obstacle(), SpareReport::HOLD);
  EXPECT_EQ(Change(), kNone);
  facts_.settings.policy.clear_hold_until_ms();
  facts_.settings.policy.clear_replace_after_ms();
  EXPECT_EQ(Row().obstacle(), SpareReport::REPLACEMENT_OFF);
  EXPECT_EQ(Change(), kNone);
}

TEST_F(PlanSparesTest, ReplacesOneAtATimeAndRests) {
  Add(5, true);
  Silence(2, absl::Hours(1));
  Silence(3, absl::Hours(2));
  EXPECT_EQ(Change(), std::pair(4, 3));
  facts_.last_replacement = facts_.now - absl::Minutes(9);
  EXPECT_EQ(Change(), kNone);
}

TEST_F(PlanSparesTest, PrefersTheSameZone) {
  Add(5, true);
  facts_.settings.placements[3].set_zone("b");
  facts_.settings.placements[5].set_zone("b");
  Silence(3, absl::Hours(1));
  EXPECT_EQ(Change(), std::pair(5, 3));
}

TEST_F(PlanSparesTest, FillsUpTheVoters) {
  facts_.settings.policy.set_voters(5);
  EXPECT_EQ(Change(), std::pair(4, 0));
  facts_.settings.policy.clear_voters();
  EXPECT_EQ(Change(), kNone);
}

TEST_F(PlanSparesTest, ANewLeaderStartsTheTimerAgain) {
  raft::Status status;
  status.peers.emplace_back().id = {3};
  const Contacts first = UpdateContacts({}, status, absl::Hours(1));
  EXPECT_EQ(first.at(3).heard_at, absl::Hours(1));
  EXPECT_EQ(UpdateContacts(first, status, absl::Hours(2)).at(3).heard_at, absl::Hours(1));
}

TEST_F(PlanSparesTest, OnlyAReplacedMemberIsAddedAgain) {
  stelepb::Command change;
  change.mutable_member_replace()->set_old_member_id(9);
  change.mutable_member_replace()->mutable_new_member()->set_voter_when_ready(true);
  ASSERT_TRUE(ApplyPolicy(facts_.settings, facts_.members, &change).ok());
  EXPECT_TRUE(change.has_member_replace());
  facts_.settings.replaced[9] = 1;
  ASSERT_TRUE(ApplyPolicy(facts_.settings, facts_.members, &change).ok());
  ASSERT_TRUE(change.has_member_add());
  EXPECT_FALSE(change.member_add().member().voter_when_ready());
}

}  // namespace
}  // namespace stele::server
