#include "src/server/peer/history_conflict.h"

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/server/peer/history_guard.h"
#include "src/server/recovery/advice.h"
#include "tests/server/fake_clock.h"

namespace stele::server {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kNow = absl::Seconds(100);

std::string UrlOf(std::uint64_t id) { return absl::StrCat("http://m", id, ":2380"); }

// Member 1 of so many voters.
ConflictFacts FirstOf(std::uint64_t voters) {
  ConflictFacts facts{.self = {1}, .members = {}};
  for (std::uint64_t id = 1; id <= voters; ++id) {
    facts.members.emplace_back().set_id(id);
    facts.members.back().add_peer_urls(UrlOf(id));
  }
  return facts;
}

// With members 2, 3 and so on.
std::vector<HistoryConflict> Conflicts(std::uint64_t count) {
  std::vector<HistoryConflict> conflicts;
  for (std::uint64_t id = 2; id < 2 + count; ++id) {
    conflicts.push_back({.peer = {id}, .has_leader = true, .seen_at = kNow});
  }
  return conflicts;
}

TEST(HistoryConflictTest, AMemberExitsOnlyIfItsHistoryCannotGetAQuorum) {
  for (std::uint64_t voters = 2; voters <= 7; ++voters) {
    for (std::uint64_t lost = 0; lost < voters; ++lost) {
      const bool has_quorum = voters - lost >= voters / 2 + 1;
      EXPECT_EQ(ChooseAction(FirstOf(voters), Conflicts(lost), kNow),
                has_quorum ? ConflictAction::kContinue : ConflictAction::kExit)
          << lost << " of " << voters;
    }
  }
}

TEST(HistoryConflictTest, AMemberWithANewIdIsRecognizedByItsUrl) {
  std::vector<HistoryConflict> conflicts = Conflicts(2);
  conflicts[1].peer = {77};
  EXPECT_EQ(ChooseAction(FirstOf(3), conflicts, kNow), ConflictAction::kContinue);
  conflicts[1].peer_urls = {UrlOf(3)};
  EXPECT_EQ(ChooseAction(FirstOf(3), conflicts, kNow), ConflictAction::kExit);
}

TEST(HistoryConflictTest, NoExitWithALeaderOrForOldOrIntendedConflicts) {
  ConflictFacts led = FirstOf(3);
  led.has_leader = true;
  EXPECT_EQ(ChooseAction(led, Conflicts(2), kNow), ConflictAction::kContinue);
  EXPECT_EQ(ChooseAction(FirstOf(3), Conflicts(2), kNow + absl::Seconds(10)),
            ConflictAction::kContinue);
  std::vector<HistoryConflict> restored = Conflicts(2);
  restored[0].is_accident = false;
  EXPECT_EQ(ChooseAction(FirstOf(3), restored, kNow), ConflictAction::kContinue);
}

TEST(HistoryConflictTest, OnlyAMemberThatBootstrappedAloneRejoins) {
  ConflictFacts facts = FirstOf(1);
  std::vector<HistoryConflict> conflicts = Conflicts(1);
  EXPECT_EQ(ChooseAction(facts, conflicts, kNow), ConflictAction::kContinue);
  facts.bootstrapped_alone = true;
  EXPECT_EQ(ChooseAction(facts, conflicts, kNow), ConflictAction::kRejoin);
  conflicts[0].has_leader = false;
  EXPECT_EQ(ChooseAction(facts, conflicts, kNow), ConflictAction::kContinue);
  conflicts[0].has_leader = true;
  conflicts[0].same_cluster_id = false;
  EXPECT_EQ(ChooseAction(facts, conflicts, kNow), ConflictAction::kContinue);
}

TEST(HistoryConflictTest, TheAdviceQuotesPathsForTheShell) {
  EXPECT_THAT((Advice{"/it's $x/member", "/d/discarded", false}.KeepOrJoin()),
              HasSubstr("`mv '/it'\\''s $x/member' /d/discarded`"));
  EXPECT_THAT((Advice{"/d/member", "/d/discarded", true}.KeepOrJoin()),
              HasSubstr("force-new-cluster: true"));
}

class HistoryGuardTest : public ::testing::Test {
 protected:
  HistoryGuard GuardOf(std::uint64_t history_id, std::int64_t revision) {
    stelepb::History history;
    history.set_id(history_id);
    history.set_revision(revision);
    return HistoryGuard({.self = {1},
                         .clock = &clock_,
                         .history = [history] { return history; },
                         .leader = [] { return raft::kNoNode; },
                         .last_index = [] { return raft::Index{1}; }});
  }
  HistoryGuard::Caller CallerOf(std::uint64_t history_id) {
    return {{2}, {UrlOf(2)}, true, GuardOf(history_id, 101).Introduction()};
  }

  FakeClock clock_;
  HistoryGuard guard_ = GuardOf(7, 51);
};

TEST_F(HistoryGuardTest, RefusesAnotherHistoryUntilTheMemberIsEmptied) {
  EXPECT_TRUE(guard_.CheckCaller(CallerOf(7)).ok());
  EXPECT_EQ(guard_.CheckCaller(CallerOf(8)), OtherHistoryError());
  EXPECT_EQ(guard_.conflict_count(), 1U);
  EXPECT_THAT(guard_.Describe(), HasSubstr("at revision 51 (up to 52 with the end of its WAL), "
                                           "member 2 (http://m2:2380) at revision 101"));
  EXPECT_TRUE(guard_.CheckCaller(CallerOf(0)).ok());
  EXPECT_EQ(guard_.conflict_count(), 0U);
}

TEST_F(HistoryGuardTest, AcceptsAnOlderReleaseAndRefusesGarbage) {
  EXPECT_TRUE(guard_.CheckCaller({{2}, {}, true, ""}).ok());
  EXPECT_TRUE(absl::IsInvalidArgument(guard_.CheckCaller({{2}, {}, true, "not base64!"})));
}

TEST_F(HistoryGuardTest, AMemberThatExitedStaysReported) {
  EXPECT_FALSE(guard_.CheckCaller(CallerOf(8)).ok());
  guard_.Expire({});
  clock_.Advance(absl::Hours(1));
  guard_.Expire({raft::NodeId{2}});
  EXPECT_EQ(guard_.conflict_count(), 1U);
  guard_.Expire({});
  EXPECT_EQ(guard_.conflict_count(), 0U);
}

}  // namespace
}  // namespace stele::server
