#include "src/server/start/admission_steps.h"

#include <vector>

#include "gtest/gtest.h"

namespace stele::server {
namespace {

using enum AdmissionAction;

// One round of a wait that began at time 0.
struct AdmissionRound {
  double seconds;
  AdmissionFacts facts;
  AdmissionAction expected;
};

struct AdmissionCase {
  const char* name;
  std::vector<AdmissionRound> rounds;
};

TEST(AdmissionStepsTest, FollowsTheTable) {
  constexpr AdmissionFacts kNew{.is_bootstrapping = true};
  constexpr AdmissionFacts kOlderCopy{.has_unrecorded_cause = true};
  constexpr AdmissionFacts kConflict{.has_lost_conflict = true};
  constexpr AdmissionFacts kRemoved{.is_removed = true};
  const std::vector<AdmissionCase> cases = {
      {"a wait is reported after 2 s, and then every 30 s with advice",
       {{1.9, {}, kWait},
        {2, {}, kReport},
        {31.9, {}, kWait},
        {32, {}, kReportAndAdvise},
        {33, {}, kWait},
        {62, {}, kReportAndAdvise}}},
      {"an older copy is recorded first, and reported in the next round",
       {{0.1, kOlderCopy, kRecordOutdated}, {0.2, {}, kReport}, {2, {}, kWait}}},
      {"an older copy is recorded before a conflict ends the start",
       {{1.5, {.has_unrecorded_cause = true, .has_lost_conflict = true}, kRecordOutdated},
        {1.6, kConflict, kFailOnConflict}}},
      {"members of the same history get a second to respond",
       {{0.9, kConflict, kWait}, {1, kConflict, kFailOnConflict}}},
      {"a conflict that has gone ends nothing", {{0.9, kConflict, kWait}, {1, {}, kWait}}},
      {"an initial member keeps checking that the cluster is new",
       {{1.9, kNew, kWait},
        {2, kNew, kCheckIsNew},
        {2.5, kNew, kReport},
        {4.4, kNew, kWait},
        {4.5, kNew, kCheckIsNew}}},
      {"the pause between checks begins when a slow check has ended",
       {{2, kNew, kCheckIsNew}, {10, kNew, kReport}, {11.9, kNew, kWait}, {12, kNew, kCheckIsNew}}},
      {"a removed member waits 2 s from the first news",
       {{2, {}, kReport}, {3, kRemoved, kWait}, {4.9, kRemoved, kWait}, {5, kRemoved, kStop}}},
      {"a report that is due precedes the end of the wait",
       {{0, kRemoved, kWait}, {2, kRemoved, kReport}, {2.1, kRemoved, kStop}}},
  };
  for (const AdmissionCase& each : cases) {
    AdmissionWait wait = AdmissionWait::BeginningAt(absl::ZeroDuration());
    for (const AdmissionRound& round : each.rounds) {
      const AdmissionStep step = NextAdmissionStep(wait, round.facts, absl::Seconds(round.seconds));
      EXPECT_EQ(step.action, round.expected) << each.name << ", at " << round.seconds << " s";
      wait = step.next;
    }
  }
}

}  // namespace
}  // namespace stele::server
