#include "src/features/follow/switch_rules.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/features/follow/source_clients.h"

namespace stele::server {
namespace {

using stelepb::FollowPlan;
using stelepb::FollowRequest;
using testing::ElementsAre;

FollowRequest RequestOf(FollowRequest::Action action, std::uint64_t id,
                        std::uint64_t generation = 1) {
  FollowRequest request;
  request.set_action(action);
  request.set_id(id);
  request.set_generation(generation);
  request.set_keeps_source(true);
  return request;
}

FollowPlan Freezing(const SwitchAttempt& attempt) {
  FollowPlan plan;
  plan.set_phase(FollowPlan::FOLLOWING);
  plan = *PlanWithRequest(plan, RequestOf(FollowRequest::PROMOTE, 7));
  EXPECT_EQ(NextStep(plan, {}, {}), SwitchStep::kPrepare);
  EXPECT_EQ(NextStep(plan, attempt, {}), SwitchStep::kHold);
  return PlanAfter(SwitchStep::kHold, plan, attempt, {}, /*fence=*/100);
}

SwitchAttempt Holding() {
  SwitchAttempt attempt;
  attempt.is_prepared = true;
  attempt.held_since = absl::ZeroDuration();
  return attempt;
}

TEST(SwitchRulesTest, APromotionKeepsItsFenceAndIsAnsweredOnce) {
  SwitchAttempt attempt = Holding();
  FollowPlan plan = Freezing(attempt);
  EXPECT_EQ(NextStep(plan, attempt, {}), SwitchStep::kLevel);
  attempt.level_revision = 42;
  ASSERT_EQ(NextStep(plan, attempt, absl::Milliseconds(30)), SwitchStep::kCommit);
  plan = PlanAfter(SwitchStep::kCommit, plan, attempt, absl::Milliseconds(30), 101);
  EXPECT_EQ(plan.phase(), FollowPlan::PROMOTED);
  EXPECT_EQ(plan.promoted_revision(), 42);
  EXPECT_EQ(plan.fence(), 100U);
  EXPECT_EQ(plan.pause_ms(), 30);
  EXPECT_TRUE(ShipsToSource(plan));
  EXPECT_FALSE(PlanWithRequest(plan, RequestOf(FollowRequest::PROMOTE, 7))->has_request());
  EXPECT_FALSE(PlanWithRequest(plan, RequestOf(FollowRequest::PROMOTE, 8)).ok());
}

TEST(SwitchRulesTest, ALateStepOrANewLeaderGivesTheFenceUp) {
  SwitchAttempt late = Holding();
  const FollowPlan freezing = Freezing(late);
  late.level_revision = 42;
  for (const SwitchAttempt& attempt : {late, SwitchAttempt()}) {
    ASSERT_EQ(NextStep(freezing, attempt, kHoldMax), SwitchStep::kRefuse);
    const FollowPlan plan = PlanAfter(SwitchStep::kRefuse, freezing, attempt, kHoldMax, 101);
    EXPECT_EQ(plan.phase(), FollowPlan::FOLLOWING);
    EXPECT_THAT(plan.dead_fences(), ElementsAre(100));
    EXPECT_NE(plan.refusal(), "");
  }
}

TEST(SwitchRulesTest, APreparedSwitchGoesOnOnlyIfItsCallerStillAsks) {
  FollowPlan plan;
  plan.set_phase(FollowPlan::PROMOTED);
  plan.set_keeps_source(true);
  plan = *PlanWithRequest(plan, RequestOf(FollowRequest::BACK, 7));
  SwitchAttempt attempt;
  attempt.is_prepared = attempt.needs_caller = true;
  ASSERT_EQ(NextStep(plan, attempt, {}), SwitchStep::kAsk);
  plan = PlanAfter(SwitchStep::kAsk, plan, attempt, {}, 100);
  attempt.asked_at = absl::ZeroDuration();
  struct Case {
    const char* name;
    FollowRequest sent;
    absl::Duration now;
    SwitchStep step;
  };
  const Case cases[] = {
      {"its caller asks", RequestOf(FollowRequest::STATUS, 7), {}, SwitchStep::kHold},
      {"its caller repeats it", RequestOf(FollowRequest::BACK, 7), {}, SwitchStep::kHold},
      {"another one asks", RequestOf(FollowRequest::STATUS, 0), {}, SwitchStep::kWait},
      {"too late", RequestOf(FollowRequest::STATUS, 8), kCallerPatience, SwitchStep::kRefuse},
  };
  for (const Case& each : cases) {
    EXPECT_EQ(NextStep(*PlanWithRequest(plan, each.sent), attempt, each.now), each.step)
        << each.name;
  }
  const FollowPlan ended = PlanAfter(SwitchStep::kRefuse, plan, attempt, kCallerPatience, 100);
  EXPECT_EQ(ended.phase(), FollowPlan::PROMOTED);
  EXPECT_TRUE(ShipsToSource(ended));
  EXPECT_FALSE(ended.has_request() || ended.awaits_caller());
}

TEST(SwitchRulesTest, ANewRequestReplacesOneThatHoldsNoRequestsYet) {
  FollowPlan plan;
  plan.set_phase(FollowPlan::FOLLOWING);
  plan = *PlanWithRequest(plan, RequestOf(FollowRequest::PROMOTE, 7));
  const FollowRequest next = RequestOf(FollowRequest::PROMOTE, 8);
  EXPECT_EQ(PlanWithRequest(plan, next)->request().id(), 8U);
  EXPECT_FALSE(PlanWithRequest(Freezing(Holding()), next).ok());
}

TEST(SwitchRulesTest, ADemotionEndsOnlyByItsOwnFence) {
  const FollowPlan demoted = *PlanWithRequest({}, RequestOf(FollowRequest::DEMOTE, 5));
  const auto phase_after = [&](FollowRequest::Action action, std::uint64_t id) {
    return PlanWithRequest(demoted, RequestOf(action, id))->phase();
  };
  EXPECT_EQ(phase_after(FollowRequest::RELEASE, 4), FollowPlan::DEMOTED);
  EXPECT_EQ(phase_after(FollowRequest::CONFIRM, 4), FollowPlan::DEMOTED);
  EXPECT_EQ(phase_after(FollowRequest::RELEASE, 5), FollowPlan::ALONE);
  EXPECT_EQ(phase_after(FollowRequest::CONFIRM, 5), FollowPlan::FOLLOWING);
  EXPECT_FALSE(PlanWithRequest(demoted, RequestOf(FollowRequest::DEMOTE, 6, 2)).ok());
}

TEST(SwitchRulesTest, AnEarlierPromotionCannotFreezeALaterOne) {
  FollowPlan plan;
  plan.set_phase(FollowPlan::PROMOTED);
  plan.set_generation(2);
  EXPECT_FALSE(PlanWithRequest(plan, RequestOf(FollowRequest::DEMOTE, 5, 2)).ok());
  EXPECT_TRUE(PlanWithRequest(plan, RequestOf(FollowRequest::DEMOTE, 5, 3)).ok());
}

TEST(SwitchRulesTest, OnlyClientsThatReturnedDuringAnAbsenceMakeTheClusterGiveWay) {
  struct Case {
    const char* name;
    KeptSigns signs;
    KeptVerdict after_absence;
    KeptVerdict while_serving;
  };
  using enum KeptVerdict;
  const Case cases[] = {
      {"equal", {.lacks_nothing = true}, kKeep, kKeep},
      {"behind a compaction", {.cannot_catch_up = true}, kKeep, kKeep},
      {"an expiry", {.has_own_revisions = true, .lacks_nothing = true}, kFreeze, kFreeze},
      {"streams, and behind", {.has_clients = true}, kKeep, kKeep},
      {"streams, and equal", {.has_clients = true, .lacks_nothing = true}, kFollow, kKeep},
      {"streams, and behind a compaction",
       {.has_clients = true, .cannot_catch_up = true},
       kStop,
       kKeep},
      {"writes, and behind", {.has_own_revisions = true, .has_clients = true}, kStop, kFreeze},
      {"writes, and ahead",
       {.has_own_revisions = true, .has_clients = true, .lacks_nothing = true},
       kFollow,
       kFreeze},
  };
  for (const Case& each : cases) {
    EXPECT_EQ(JudgeKeptSource(each.signs, /*was_away=*/true), each.after_absence) << each.name;
    EXPECT_EQ(JudgeKeptSource(each.signs, /*was_away=*/false), each.while_serving) << each.name;
  }
}

TEST(SourceClientsTest, SumsTheSamplesOfOneMetric) {
  const char* const page = "# HELP a 9\na{m=\"x\"} 1\na{m=\"y\"} 2e+01\nab 4\nb 8";
  EXPECT_EQ(SumOfMetric(page, "a"), 21);
  EXPECT_EQ(SumOfMetric(page, "a", "m=\"y\""), 20);
  EXPECT_EQ(SumOfMetric(page, "b"), 8);
}

}  // namespace
}  // namespace stele::server
