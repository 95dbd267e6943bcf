#include "src/fleet/update/steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "src/fleet/update/version.h"
#include "tests/fleet/update/model_fleet.h"

namespace stele::fleet::update {
namespace {

using testing::HasSubstr;
using Moment = ModelFleet::Moment;

constexpr int kEnough = 200;  // seconds

std::string Versions(const ModelFleet& fleet) {
  std::string versions;
  for (const ModelHost& host : fleet.hosts) versions += host.slots[host.booted].version;
  return versions;
}

// Nothing is held, and every host runs a good system that it would also boot again, even
// after a boot that ends before the agent starts.
void ExpectAtRest(ModelFleet& fleet) {
  EXPECT_TRUE(fleet.lock.groups[0].holders.empty());
  const std::string versions = Versions(fleet);
  for (ModelHost& host : fleet.hosts) {
    EXPECT_TRUE(IsAtRest(host.saved.step)) << NameOf(host.saved.step);
    EXPECT_NE(host.drain, StoreFacts::Drain::kOurs);
    EXPECT_FALSE(host.has_bundle);
    EXPECT_EQ(host.slots[host.booted].system, System::kGood);
    fleet.PowerCycle(host);
    fleet.PowerCycle(host);
  }
  EXPECT_EQ(Versions(fleet), versions);
}

void RunUntil(ModelFleet& fleet, Step step) {
  for (int i = 0; i < kEnough && fleet.hosts[0].saved.step != step; ++i) fleet.Run(1);
  ASSERT_EQ(fleet.hosts[0].saved.step, step);
}

enum class Event { kAgentCrash, kPowerLoss, kAbort };

class InterruptionTest : public testing::TestWithParam<std::tuple<System, Event, int>> {};

// One run for each moment before, during and after each action of each host.
TEST_P(InterruptionTest, EndsInTheOldOrTheNewSystem) {
  const auto [system, event, max_unavailable] = GetParam();
  int point = 0;
  for (bool was_reached = true; was_reached && !HasFailure(); ++point) {
    SCOPED_TRACE(point);
    ModelFleet fleet(system, max_unavailable);
    int moments = 0;
    fleet.Run(kEnough, [&, kind = event](ModelHost& host, Moment /*moment*/, Action /*action*/) {
      if (moments++ != point) return false;
      if (kind == Event::kPowerLoss) fleet.PowerCycle(host);
      if (kind == Event::kAbort) fleet.rollout.state = Rollout::State::kAborted;
      return kind != Event::kAbort;
    });
    was_reached = moments > point;
    // A power loss while the new system is on trial counts against it. It gets a second try.
    if (system == System::kGood && event == Event::kPowerLoss &&
        fleet.rollout.state == Rollout::State::kHalted) {
      fleet.rollout = Resume(fleet.rollout, absl::FromUnixSeconds(kEnough));
      fleet.Run(kEnough);
    }
    if (system != System::kGood) {
      EXPECT_EQ(Versions(fleet), "111");
      EXPECT_EQ(fleet.hosts[1].boots + fleet.hosts[2].boots, 0);
    }
    if (event != Event::kAbort && system == System::kGood) {
      EXPECT_EQ(NameOf(fleet.rollout.state), "done");
      EXPECT_EQ(Versions(fleet), "222");
    } else if (event != Event::kAbort) {
      EXPECT_EQ(NameOf(fleet.rollout.state), "halted");
      EXPECT_THAT(fleet.rollout.cause, HasSubstr("h1: version 2 "));
    }
    ExpectAtRest(fleet);
  }
  EXPECT_GT(point, 50);
  std::printf("%d points of interruption\n", point - 1);
}

INSTANTIATE_TEST_SUITE_P(
    Every, InterruptionTest,
    testing::Combine(testing::Values(System::kGood, System::kUnhealthy, System::kWithoutAgent,
                                     System::kUnbootable),
                     testing::Values(Event::kAgentCrash, Event::kPowerLoss, Event::kAbort),
                     testing::Values(1)),
    [](const auto& test) { return std::to_string(test.index); });

// Only the rule about the quorum keeps two hosts from rebooting together.
INSTANTIATE_TEST_SUITE_P(AllAtOnce, InterruptionTest,
                         testing::Combine(testing::Values(System::kGood),
                                          testing::Values(Event::kAgentCrash, Event::kPowerLoss),
                                          testing::Values(3)),
                         [](const auto& test) { return std::to_string(test.index); });

TEST(StepsTest, TheModelReachesEveryStep) {
  std::set<Step> seen;
  for (const System system : {System::kGood, System::kUnhealthy}) {
    ModelFleet fleet(system, 1);
    fleet.Run(kEnough);
    seen.merge(fleet.steps_seen);
  }
  ModelFleet fleet(System::kGood, 1);
  RunUntil(fleet, Step::kDraining);
  fleet.rollout.state = Rollout::State::kAborted;
  fleet.Run(kEnough);
  seen.merge(fleet.steps_seen);
  EXPECT_EQ(seen.size(), static_cast<size_t>(Step::kCancelled) + 1);
}

TEST(StepsTest, WaitsForAMemberThatFailsAfterTheLockIsTaken) {
  for (const Step step : {Step::kDraining, Step::kActivating, Step::kRebooting}) {
    ModelFleet fleet(System::kGood, 1);
    RunUntil(fleet, step);
    fleet.PowerCycle(fleet.hosts[2], 50);
    fleet.Run(45);
    EXPECT_EQ(fleet.hosts[0].boots, 0);
    fleet.Run(kEnough);
    EXPECT_EQ(Versions(fleet), "222");
    ExpectAtRest(fleet);
  }
}

TEST(StepsTest, FallsBackWithoutTheStore) {
  ModelFleet fleet(System::kGood, 1);
  RunUntil(fleet, Step::kChecking);
  fleet.is_store_reachable = false;
  fleet.Run(30);
  EXPECT_EQ(Versions(fleet), "111");
  fleet.is_store_reachable = true;
  fleet.Run(30);
  EXPECT_THAT(fleet.rollout.cause, HasSubstr("h1: version 2 was not healthy within 10s"));
  ExpectAtRest(fleet);
}

TEST(StepsTest, GivesUpADrainThatDoesNotEnd) {
  ModelFleet fleet(System::kGood, 1);
  fleet.hosts[0].instances = 1000;
  fleet.Run(kEnough);
  EXPECT_THAT(fleet.rollout.cause, HasSubstr("of its instances to move"));
  EXPECT_EQ(fleet.hosts[0].boots, 0);
  ExpectAtRest(fleet);
}

TEST(StepsTest, KeepsAnOperatorsDrain) {
  ModelFleet fleet(System::kGood, 1);
  fleet.hosts[0].drain = StoreFacts::Drain::kOperators;
  fleet.Run(kEnough);
  EXPECT_EQ(Versions(fleet), "222");
  EXPECT_EQ(fleet.hosts[0].drain, StoreFacts::Drain::kOperators);
}

TEST(StepsTest, DeactivatesASlotThatBecameBootableTooEarly) {
  ModelFleet fleet(System::kGood, 1);
  RunUntil(fleet, Step::kLocking);
  fleet.hosts[0].slots[1].ok = true;
  fleet.hosts[0].first = 1;
  fleet.Run(1);
  fleet.PowerCycle(fleet.hosts[0]);
  EXPECT_EQ(Versions(fleet), "111");
}

TEST(StepsTest, ReleasesTheLockAfterItsProgressIsLost) {
  ModelFleet fleet(System::kGood, 1);
  RunUntil(fleet, Step::kActivating);
  fleet.hosts[0].saved = {};
  fleet.rollout.state = Rollout::State::kAborted;
  fleet.Run(5);
  EXPECT_TRUE(fleet.lock.groups[0].holders.empty());
  EXPECT_EQ(fleet.hosts[0].drain, StoreFacts::Drain::kNone);
}

// A finished rollout, with the slots and the progress file that release 0.2.0 leaves on each host.
ModelFleet UpdatedByRelease020() {
  ModelFleet fleet(System::kGood, 1);
  fleet.Run(kEnough);
  for (ModelHost& host : fleet.hosts) {
    host.slots[0].ok = true;
    host.slots[0].tried = false;
    host.saved = DecodeProgress(R"({"format":1,"step":"done","ticket":"r.1","good_slot":"B",)"
                                R"("new_slot":"B","order":{"version":"2"},"boot_id":"1"})")
                     .value();
  }
  return fleet;
}

void FallBack(ModelFleet& fleet, ModelHost& host) {
  fleet.PowerCycle(host);
  fleet.PowerCycle(host);
  ASSERT_EQ(host.slots[host.booted].version, "1");
}

TEST(LateFallbackTest, DisablesTheSlotThatAnOlderAgentLeftBootable) {
  ModelFleet fleet = UpdatedByRelease020();
  fleet.Run(5);
  EXPECT_EQ(Versions(fleet), "222");
  ExpectAtRest(fleet);
}

TEST(LateFallbackTest, HostsReturnToTheirGoodSlotOneAtATime) {
  for (const System old_system : {System::kGood, System::kUnhealthy}) {
    ModelFleet fleet = UpdatedByRelease020();
    for (ModelHost& host : fleet.hosts) {
      host.slots[0].system = old_system;
      FallBack(fleet, host);
    }
    fleet.Run(kEnough);
    EXPECT_EQ(Versions(fleet), "222");
    ExpectAtRest(fleet);
  }
}

TEST(LateFallbackTest, ReturnsWithoutTheStore) {
  ModelFleet fleet = UpdatedByRelease020();
  FallBack(fleet, fleet.hosts[0]);
  fleet.is_store_reachable = false;
  fleet.Run(30);
  EXPECT_EQ(Versions(fleet), "222");
}

TEST(LateFallbackTest, ReportsAGoodSlotThatNoLongerBootsAndStopsRebooting) {
  ModelFleet fleet = UpdatedByRelease020();
  ModelHost& host = fleet.hosts[0];
  host.slots[1].system = System::kUnbootable;
  const int boots = host.boots;
  fleet.PowerCycle(host);
  fleet.Run(kEnough);
  EXPECT_EQ(Versions(fleet), "122");
  EXPECT_EQ(host.boots, boots + 2);
  EXPECT_EQ(host.saved.step, Step::kFailed);
  EXPECT_THAT(host.saved.cause, HasSubstr("the host is back on version 1"));
  ExpectAtRest(fleet);
}

TEST(LateFallbackTest, KeepsASlotThatAnOperatorActivated) {
  for (const bool marks_new_slot_bad : {false, true}) {
    ModelFleet fleet(System::kGood, 1);
    fleet.Run(kEnough);
    ModelHost& host = fleet.hosts[0];
    host.slots[0] = {"1", System::kGood, /*ok=*/true};
    host.first = 0;
    fleet.Run(5);
    if (marks_new_slot_bad) host.slots[1].ok = false;
    fleet.PowerCycle(host);
    fleet.Run(kEnough);
    EXPECT_EQ(Versions(fleet), "122");
    ExpectAtRest(fleet);
  }
}

TEST(LateFallbackTest, KeepsASlotThatAnOperatorActivatedUnderAnOlderAgent) {
  ModelFleet fleet = UpdatedByRelease020();
  fleet.hosts[0].first = 0;
  fleet.PowerCycle(fleet.hosts[0]);
  fleet.Run(kEnough);
  EXPECT_EQ(Versions(fleet), "122");
  ExpectAtRest(fleet);
}

TEST(StepsTest, NeverRebootsFromAStepThatIsNotOnDisk) {
  EXPECT_EQ(AfterFailedSave({.step = Step::kDraining}, {}, "full").step, Step::kReleasing);
  EXPECT_EQ(AfterFailedSave({.step = Step::kRebooting}, {}, "full").step, Step::kReverting);
  EXPECT_EQ(AfterFailedSave({.step = Step::kFallingBack}, {}, "full").step, Step::kFallingBack);
}

TEST(StepsTest, RetriesADownloadUntilTheTimeout) {
  const Progress progress = {.step = Step::kDownloading};
  const absl::Status away = absl::UnavailableError("away");
  EXPECT_EQ(AfterFailure(progress, {.uptime = absl::Minutes(29)}, Action::kDownload, away),
            progress);
  EXPECT_EQ(AfterFailure(progress, {.uptime = absl::Minutes(30)}, Action::kDownload, away).cause,
            "away");
}

TEST(VersionTest, Order) {
  const Strings ascending = {
      "0.9", "1", "1.2", "1.10-rc1", "1.10-rc2", "1.10", "1.10.1", "2", "99999999999999999999999"};
  for (size_t i = 0; i < ascending.size(); ++i) {
    for (size_t j = 0; j < ascending.size(); ++j) {
      EXPECT_EQ(IsOlder(ascending[i], ascending[j]), i < j) << ascending[i] << " " << ascending[j];
    }
  }
  EXPECT_TRUE(IsOlder("2026.09", "2026.10"));
}

}  // namespace
}  // namespace stele::fleet::update
