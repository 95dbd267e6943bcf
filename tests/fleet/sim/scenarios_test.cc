// What users are promised, one scenario each, with the real agents and scheduler.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "src/fleet/model/deployment.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/scheduler/plan.h"
#include "tests/fleet/sim/scenario.h"

namespace stele::fleet::sim {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::UnorderedElementsAre;

TEST_F(FleetScenario, InstancesAreSpreadOverHosts) {
  Start(Web(5));
  EXPECT_THAT(world_.RunningByHost(), UnorderedElementsAre(2, 2, 1));
  EXPECT_EQ(Serving(), 5);
}

TEST_F(FleetScenario, ZonesGetEqualShares) {
  JobRequest request = Web(8);
  request.spec.placement.spread_by = "label.zone";
  Start(request);
  EXPECT_THAT(world_.RunningByHost(), ElementsAre(2, 2, 4));
}

TEST_F(FleetScenario, WhatCannotBePlacedSaysWhy) {
  JobRequest request = Web(3);
  request.spec.container.limits.memory_bytes = 600 * kMiB;
  request.spec.placement.constraints = {{"label.zone", "a"}};
  Start(request);
  EXPECT_THAT(world_.RunningByHost(), ElementsAre(1, 1, 0));
  EXPECT_EQ(Unplaced("web"), "1 host: does not match zone==a; 2 hosts: not enough free memory");
  request = Web(4, "v1", "fixed");
  request.spec.container.ports = {{80, 8080}};
  Start(request);
  EXPECT_EQ(Unplaced("fixed"), "3 hosts: port 8080/tcp is in use");
}

TEST_F(FleetScenario, AffinityHoldsInBothDirectionsAndFollowsAMove) {
  JobRequest db = Web(1, "v1", "db");
  db.spec.placement.not_beside = {"web"};
  Start(db);
  JobRequest sidecar = Web(1, "v1", "sidecar");
  sidecar.spec.placement.beside = {"db"};
  Start(sidecar);
  Start(Web(4));
  const size_t host = HostOf("db");
  EXPECT_EQ(HostOf("sidecar"), host);
  EXPECT_EQ(world_.RunningByHost("web")[host], 0);
  world_.AddHost();
  world_.Put(DrainKey(world_.hosts[host].host.name), Encode(Drain()));
  Settle();
  EXPECT_EQ(HostOf("db"), 3);
  EXPECT_EQ(HostOf("sidecar"), 3);
}

TEST_F(FleetScenario, AGlobalJobFollowsTheHosts) {
  Start({"logs", {{"v1"}}, {}, /*global=*/true});
  world_.AddHost();
  world_.Put(DrainKey("h0"), Encode(Drain()));
  Settle();
  EXPECT_THAT(world_.RunningByHost(), ElementsAre(0, 1, 1, 1));
}

TEST_F(FleetScenario, TheSchedulersDeathCostsLessThan15Seconds) {
  Start(Web(6));
  world_.KillHost(Scheduler());
  EXPECT_LT(world_.Until([&] { return Serving() == 6; }), Seconds(12));
}

TEST_F(FleetScenario, AgentsThatHaveJustStartedFailOverAsFast) {
  Start(Web(6));
  for (size_t host = 0; host < 3; ++host) world_.StartAgent(host);
  Run(Seconds(1));
  world_.KillHost(Scheduler());
  EXPECT_LT(world_.Until([&] { return Serving() == 6; }), Seconds(12));
}

TEST_F(FleetScenario, AReturningHostGetsWorkOneInstanceAtATime) {
  Start(Web(9));
  world_.KillHost(1);
  Run(Seconds(20));
  world_.StartAgent(1);
  Run(Seconds(25));
  EXPECT_EQ(world_.RunningByHost()[1], 0);
  EXPECT_EQ(world_.Until([&] { return Serving() != 9 && Serving() != 10; }, Minutes(2)),
            absl::InfiniteDuration());
  EXPECT_THAT(world_.RunningByHost(), ElementsAre(3, 3, 3));
}

TEST_F(FleetScenario, AStoreOutageRestartsNothing) {
  Start(Web(6));
  world_.store.SetUp(false);
  Run(Minutes(5));
  world_.store.SetUp(true);
  ExpectServiceFor(Minutes(2), 6);
  EXPECT_EQ(world_.Starts(), 6);
}

TEST_F(FleetScenario, HostsThatReturnFromAPartitionOneByOneKeepTheirInstances) {
  Start(Web(6));
  for (SimHost& host : world_.hosts) host.is_cut_off = true;
  Run(Minutes(1));
  for (SimHost& host : world_.hosts) {
    host.is_cut_off = false;
    Run(Seconds(7));
  }
  Settle();
  EXPECT_EQ(world_.Starts(), 6);
}

TEST_F(FleetScenario, AHostThatNeverReturnsIsForgotten) {
  Start({"logs", {{"v1"}}, {}, /*global=*/true});
  world_.KillHost(0);
  Run(Minutes(9));
  EXPECT_EQ(world_.store.state().instances.size(), 3);
  Run(Minutes(2));
  EXPECT_EQ(world_.store.state().instances.size(), 2);
}

TEST_F(FleetScenario, AnAgentRestartIsNotNoticed) {
  JobRequest single = Web(3, "v1", "single");
  single.spec.container.exclusive = true;
  Start(single);
  Start(Web(6));
  for (size_t host = 0; host < 3; ++host) {
    world_.KillAgent(host);
    Run(Seconds(2));
    world_.StartAgent(host);
    ExpectServiceFor(Seconds(20), 6);
  }
  EXPECT_EQ(world_.Starts(), 9);
}

TEST_F(FleetScenario, AnInstanceWithNowhereToGoStaysWithItsHost) {
  JobRequest request = Web(1);
  request.spec.placement.constraints = {{"host", "h2"}};
  Start(request);
  world_.KillAgent(2);
  Run(Minutes(2));
  world_.StartAgent(2);
  Settle();
  EXPECT_EQ(world_.Starts(), 1);
}

TEST_F(FleetScenario, AnExclusiveInstanceMovesOnlyAfterItHasEnded) {
  JobRequest request = Web(1);
  request.spec.container.exclusive = true;
  Start(request);
  const size_t host = HostOf("web");
  world_.agents[host]->SetPaused(true);
  EXPECT_LT(world_.Until([&] { return world_.Running().empty(); }), Seconds(10));
  EXPECT_LT(world_.Until([&] { return Serving() == 1; }), Seconds(4));
  world_.agents[host]->SetPaused(false);
  Settle();
  EXPECT_EQ(world_.Starts(), 2);
}

TEST_F(FleetScenario, ADurationHoldsWithoutTheStoreAndAcrossAnAgentRestart) {
  JobRequest request = Web(3);
  request.duration = Minutes(1);
  Start(request);
  world_.Edit("web",
              [&](const Job& job) { return Scale(job, 6, Seconds(20), world_.time.wall()); });
  Run(Seconds(5));
  world_.store.SetUp(false);
  world_.KillAgent(0);
  world_.StartAgent(0);
  Run(Seconds(14));
  EXPECT_EQ(world_.Running().size(), 6);
  Run(Seconds(3));
  EXPECT_EQ(world_.Running().size(), 3);
  Run(world_.JobNamed("web").ends_at - world_.time.wall() - Seconds(1));
  EXPECT_EQ(world_.Running().size(), 3);
  Run(Seconds(3));
  EXPECT_EQ(world_.Running().size(), 0);
}

TEST_F(FleetScenario, ACrashingContainerRestartsWithBackoff) {
  world_.Deploy(Web(1, "crashes"));
  Run(Seconds(10));
  EXPECT_EQ(world_.Starts(), 4);  // after 0, 1, 2 and 4 s
  Run(Minutes(5));
  EXPECT_EQ(world_.Starts(), 10);  // 8, 16 and 32 s, then each minute
}

TEST_F(FleetScenario, AFinishedInstanceNeverRunsAgain) {
  JobRequest request = {"once", {{"batch"}}};
  request.spec.container.restart.condition = RestartPolicy::Condition::kOnFailure;
  world_.Deploy(request);
  Run(Seconds(2));
  const size_t host = HostOf("once");
  Run(Seconds(10));
  world_.KillHost(host);
  world_.hosts[host].containers.clear();
  Run(Minutes(20));
  world_.StartAgent(host);
  Settle();
  EXPECT_EQ(world_.Starts(), 1);
}

TEST_F(FleetScenario, ARollingUpdateKeepsTheCountInDiscovery) {
  Start(Web(5));
  world_.Deploy(Web(5, "v2"));
  ExpectServiceFor(Minutes(1), 5);
  EXPECT_EQ(world_.Running("web", "v2").size(), 5);
  EXPECT_EQ(world_.Divergence(), "");
}

TEST_F(FleetScenario, AnInstanceLeavesDiscoveryAWholeTtlBeforeItStops) {
  Start(Web(1));
  world_.Put(JobKey("web"), std::nullopt);
  world_.Until([&] { return Serving() == 0; });
  EXPECT_GT(world_.Until([&] { return world_.Running().empty(); }), Seconds(kServiceTtlSeconds));
}

TEST_F(FleetScenario, WithAFixedPortOnEveryHostAnUpdateTakesOneAtATime) {
  JobRequest request = Web(3);
  request.spec.container.ports = {{80, 8080}};
  Start(request);
  request.spec.container.image = "v2";
  world_.Deploy(request);
  ExpectServiceFor(Minutes(1), 2);
  EXPECT_EQ(world_.Running("web", "v2").size(), 3);
}

TEST_F(FleetScenario, AFixedPortStaysOnItsHostThroughGoodAndBadUpdates) {
  JobRequest request = Web(1);
  request.spec.container.ports = {{80, 8080}};
  Start(request);
  const size_t host = HostOf("web");
  for (const char* image : {"v2", "loopback", "v2"}) {
    request.spec.container.image = image;
    world_.Deploy(request);
    Run(Minutes(5));
    EXPECT_EQ(world_.Running("web", "v2").size(), 1);
    EXPECT_EQ(HostOf("web"), host);
  }
}

TEST_F(FleetScenario, AnUpdateKeepsAnInstanceWithItsVolume) {
  JobRequest request = Web(1, "v1", "db");
  request.spec.container.mounts = {{Mount::Type::kVolume, "data", "/data"}};
  Start(request);
  const size_t host = HostOf("db");
  JobRequest neighbour = Web(3);
  neighbour.spec.placement.beside = {"db"};
  Start(neighbour);
  request.spec.container.image = "v2";
  world_.Deploy(request);
  EXPECT_EQ(world_.Until([&] { return world_.Running("db").size() > 1; }, Minutes(1)),
            absl::InfiniteDuration());
  EXPECT_EQ(world_.Running("db", "v2").size(), 1);
  EXPECT_EQ(HostOf("db"), host);
}

TEST_F(FleetScenario, AFailedUpdateRollsBackAndTouchesNoOldInstance) {
  Start(Web(4));
  const auto old = world_.Running();
  for (const char* image : {"missing", "deaf", "crashes"}) {
    world_.Deploy(Web(4, image));
    EXPECT_EQ(world_.Until([&] { return Serving() < 4; }, Minutes(3)), absl::InfiniteDuration());
    EXPECT_EQ(world_.JobNamed("web").rollout, Job::Rollout::kRolledBack) << image;
    EXPECT_THAT(world_.JobNamed("web").reason, HasSubstr("failed on h"));
    EXPECT_EQ(world_.Running(), old);
  }
}

TEST_F(FleetScenario, AnUpdateThatFitsNowhereStopsNothing) {
  Start(Web(3));
  JobRequest request = Web(3, "v2");
  request.spec.container.limits.memory_bytes = 2048 * kMiB;
  request.spec.update.order = UpdatePolicy::Order::kStopFirst;
  world_.Deploy(request);
  ExpectServiceFor(Minutes(1), 3);
}

TEST_F(FleetScenario, OnlyAForcedDrainStopsWhatCannotMove) {
  JobRequest request = Web(3);
  request.spec.placement.max_per_host = 1;
  Start(request);
  world_.Put(DrainKey("h0"), Encode(Drain()));
  ExpectServiceFor(Minutes(1), 3);
  world_.Put(DrainKey("h0"), Encode(Drain{.force = true}));
  Run(Seconds(10));
  EXPECT_THAT(world_.RunningByHost(), ElementsAre(0, 1, 1));
}

TEST_F(FleetScenario, AnAgentRefusesWhatItsFlagsDoNotAllow) {
  JobRequest request = Web(1);
  request.spec.container.privileged = true;
  world_.Deploy(request);
  // The scheduler is not the only guard: anyone who may write assignments can get past it.
  world_.Put(JobKey("forged"), "not JSON");
  world_.Put(AssignmentKey("h0", "forged-1-0"),
             Encode(Assignment{"h0", "forged-1-0", "forged", 1, 1, request.spec.container}));
  Run(Seconds(10));
  EXPECT_EQ(world_.Starts(), 0);
  EXPECT_EQ(Unplaced("web"), "3 hosts: the agent lacks --allow-privileged");
  EXPECT_THAT(world_.store.state().instances.at({"forged-1-0", "h0"}).status->message,
              HasSubstr("--allow-privileged"));
  world_.AddHost({}, {.privileged = true});
  Run(Seconds(5));
  EXPECT_THAT(world_.RunningByHost(), ElementsAre(0, 0, 0, 1));
}

TEST_F(FleetScenario, MalformedRecordsAreReportedAndStopNothing) {
  Start(Web(3));
  const Assignment victim = world_.Running().front()->assignment;
  world_.Put(JobKey("web"), R"({"format":4})");
  world_.Put(AssignmentKey(victim.host, victim.id), "{");
  world_.Put(HostKey("ghost"), R"({"format":1,"capacity":"much"})");
  world_.Deploy(Web(2, "v1", "other"));
  ExpectServiceFor(Minutes(1), 3);
  EXPECT_EQ(Serving("other"), 2);
  EXPECT_THAT(world_.time.trace(), HasSubstr("it has format 4"));
  EXPECT_THAT(world_.time.trace(), HasSubstr("capacity: must be an object"));
}

TEST_F(FleetScenario, AHostWithoutItsEngineGetsNoWork) {
  Start(Web(3));
  world_.hosts[0].is_engine_up = false;
  ExpectServiceFor(Seconds(30), 3);
  world_.Deploy(Web(4, "v1", "other"));
  Run(Seconds(5));
  EXPECT_THAT(world_.RunningByHost("other"), ElementsAre(0, 2, 2));
}

TEST_F(FleetScenario, ASecondHostCannotTakeAName) {
  Start(Web(3));
  world_.AddHost().host.name = "h0";
  world_.StartAgent(3);
  Run(Minutes(1));
  EXPECT_EQ(world_.store.state().hosts.at("h0").host->address, "10.0.0.1");
  EXPECT_EQ(world_.Starts(), 3);
}

}  // namespace
}  // namespace stele::fleet::sim
