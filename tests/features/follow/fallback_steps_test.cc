#include "src/features/follow/fallback_steps.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace stele::server {
namespace {

// The cluster's revision at every read, which is also that of its last put.
constexpr std::int64_t kReadRevision = 10;

struct FallbackRow {
  int seconds;
  FallbackEvent event;
  std::string state;  // after the event
  FallbackAction action = FallbackAction::kNone;
};

struct FallbackCase {
  const char* name;
  std::vector<FallbackRow> rows;
};

std::string StateName(const Absence& absence, absl::Duration now) {
  if (!absence.IsInDoubt(now)) return absence.WasAway(kReadRevision) ? "away" : "present";
  return absence.question == 0 ? "in doubt" : "asking " + std::to_string(absence.question);
}

ClusterWasRead ReadAt(int seconds, bool keeps_etcd_current = true, bool is_etcd_silent = false) {
  return {absl::Seconds(seconds), keeps_etcd_current, is_etcd_silent, kReadRevision};
}

CheckHasEnded CheckOfDoubt(int since, CheckHasEnded::Result result, std::uint64_t unused_id = 7) {
  return {absl::Seconds(since), result, /*has_endpoints=*/true, unused_id};
}

std::vector<FallbackCase> FallbackCases() {
  using enum CheckHasEnded::Result;
  using enum FallbackAction;
  const CheckIsPossible on_follower{false, kReadRevision};
  const CheckIsPossible on_leader{true, kReadRevision};
  const CheckIsPossible after_put{true, kReadRevision + 1};
  const FallbackRow start{0, ReadAt(0), "in doubt"};
  const FallbackRow promotion{0, ReadAt(0, false), "present"};
  return {
      {"a member that starts checks etcd once it has read the cluster",
       {{0, on_leader, "in doubt"},
        start,
        {0, on_follower, "in doubt", kCheckEtcd},
        {1, CheckOfDoubt(0, kUnchanged), "away"}}},
      {"only the leader keeps checking, until the next put",
       {start,
        {1, CheckOfDoubt(0, kUnchanged), "away"},
        {1, on_follower, "away"},
        {1, on_leader, "away", kCheckEtcd},
        {2, CheckHasEnded{{}, kFailed, true, 7}, "away"},
        {2, after_put, "away"}}},
      {"a gap of 5 s is no absence, but a longer one is",
       {promotion,
        {5, ReadAt(5), "present"},
        {5, on_leader, "present"},
        {11, ReadAt(11), "in doubt"}}},
      {"a slow read counts from its beginning",
       {promotion, {4, ReadAt(1), "present"}, {7, ReadAt(7), "in doubt"}}},
      {"a cluster that is cut off from etcd for 5 s is away, and keeps serving",
       {promotion, {4, ReadAt(4, true, true), "present"}, {5, ReadAt(5, true, true), "away"}}},
      {"a member that cannot reach etcd repeats one question until it is answered",
       {start,
        {1, CheckOfDoubt(0, kFailed, 7), "asking 7", kAskMembers},
        {2, CheckOfDoubt(0, kFailed, 8), "asking 7", kAskMembers},
        {2, AnswerHasArrived{8}, "asking 7"},
        {3, AnswerHasArrived{7}, "away"}}},
      {"no timeout ends a doubt",
       {start, {5, ReadAt(5), "in doubt"}, {10, ReadAt(10), "in doubt"}}},
      {"an answer or a check from before an outage does not count",
       {start,
        {1, CheckOfDoubt(0, kFailed, 7), "asking 7", kAskMembers},
        {20, ReadAt(20), "in doubt"},
        {20, AnswerHasArrived{7}, "in doubt"},
        {21, CheckOfDoubt(0, kUnchanged), "in doubt"},
        {22, CheckOfDoubt(20, kUnchanged), "away"}}},
      {"a check that changes the plan leaves the doubt until the new plan is read",
       {start, {1, CheckOfDoubt(0, kCancelled), "in doubt"}, {2, ReadAt(2, false), "present"}}},
      {"a member without --follow does not wait for etcd",
       {start, {1, CheckHasEnded{absl::ZeroDuration(), kFailed, false, 7}, "away"}}},
  };
}

TEST(FallbackStepsTest, FollowsTheTable) {
  for (const FallbackCase& each : FallbackCases()) {
    Absence absence;
    for (const FallbackRow& row : each.rows) {
      SCOPED_TRACE(testing::Message() << each.name << ", row " << &row - each.rows.data());
      const absl::Duration now = absl::Seconds(row.seconds);
      const FallbackStep step = NextFallbackStep(absence, row.event, now);
      absence = step.next;
      EXPECT_EQ(step.action, row.action);
      EXPECT_EQ(StateName(absence, now), row.state);
    }
  }
}

}  // namespace
}  // namespace stele::server
