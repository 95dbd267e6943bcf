// Data, order, digests and schedules, one scenario each, with the real agents and scheduler.
#include <gmock/gmock.h>

#include "src/fleet/model/deployment.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/scheduler/plan.h"
#include "tests/fleet/sim/scenario.h"

namespace stele::fleet::sim {
namespace {

using testing::HasSubstr;

JobRequest WithVolume(const std::string& name, const std::string& image = "v1") {
  JobRequest request = Web(1, image, name);
  request.spec.container.mounts = {{Mount::Type::kVolume, "data", "/data"}};
  return request;
}

JobRequest Once(const std::string& name, const std::string& image = "batch") {
  JobRequest request = {name, {{image}}};
  request.spec.container.restart.condition = RestartPolicy::Condition::kNever;
  return request;
}

class ProjectScenario : public FleetScenario {
 protected:
  const FleetState& state() const { return world_.store.state(); }
  std::string NameOfHost(size_t host) const { return world_.hosts[host].host.name; }
  std::string WhyUnplaced(const std::string& job) const {
    return Schedule(state(), {world_.time.wall()}).unplaced[job].reason;
  }

  void EditVolume(const std::string& name, size_t host, bool Volume::*flag) {
    Volume volume = state().volumes.at({name, NameOfHost(host)}).volume;
    volume.*flag = true;
    world_.Put(VolumeKey(volume.host, name), Encode(volume));
  }

  void StopAndFillHost(const std::string& job, size_t host) {
    world_.Put(JobKey(job), std::nullopt);
    JobRequest other = Web(3, "v1", "other");
    other.spec.placement.constraints = {{"host", NameOfHost(host)}};
    Start(other);
  }
};

TEST_F(ProjectScenario, AJobWaitsForTheHostOfItsDataHoweverLong) {
  for (const JobRequest& request : {WithVolume("named"), Web(1, "db1", "unnamed")}) {
    Start(request);
    const size_t home = HostOf(request.name);
    world_.KillHost(home);
    Run(Minutes(15));
    EXPECT_EQ(world_.Running(request.name).size(), 0);
    EXPECT_THAT(WhyUnplaced(request.name), HasSubstr(" on " + NameOfHost(home) + ": down"));
    world_.StartAgent(home);
    Run(Minutes(1));
    ASSERT_EQ(world_.Running(request.name).size(), 1);
    EXPECT_EQ(HostOf(request.name), home);
  }
}

TEST_F(ProjectScenario, AHostThatReturnsWithAnEmptyDiskStartsNoJobThatHadDataThere) {
  for (const JobRequest& request : {WithVolume("named"), Web(1, "db1", "unnamed")}) {
    world_.Deploy(request);
    Run(Minutes(1));
    const size_t home = HostOf(request.name);
    world_.KillHost(home);
    world_.hosts[home].volumes.clear();
    world_.hosts[home].containers.clear();
    world_.hosts[home].saved.clear();
    world_.StartAgent(home);
    Run(Minutes(5));
    EXPECT_EQ(world_.Running(request.name).size(), 0);
  }
}

TEST_F(ProjectScenario, AnEmptyOrOlderStoreRemovesNothingUntilItIsAccepted) {
  for (const Changes& other : {world_.store.Snapshot(""), Changes{true, 1}}) {
    Start(Web(3));
    Start(WithVolume("db"));
    const int64_t starts = world_.Starts();
    const Changes right = world_.store.Snapshot("");
    for (const Changes* store : {&other, &right, &other}) {
      world_.store.Restore(*store);
      world_.StartAgent(0);
      Run(Minutes(20));
      EXPECT_EQ(world_.Running().size(), 4);
      EXPECT_EQ(world_.Starts(), starts);
      EXPECT_EQ(state().hosts.at("h0").host->dispute.empty(), store == &right);
    }
    world_.AcceptStore();
    Run(Minutes(1));
    EXPECT_EQ(world_.Running().size(), 0);
  }
}

TEST_F(ProjectScenario, ARestoredStoreKeepsNoReportsOfInstancesThatAreGone) {
  Start(Web(3));
  const Changes earlier = world_.store.Snapshot("");
  Start(Web(3, "v2"));
  world_.store.Restore(earlier);
  Run(Minutes(1));
  EXPECT_EQ(Serving(), 3);
  EXPECT_EQ(world_.Discovery("web").second, 0);
}

TEST_F(ProjectScenario, ADiskThatWasRolledBackIsNotServedUntilItIsAccepted) {
  Start(WithVolume("db"));
  const size_t home = HostOf("db");
  const SavedMark earlier = world_.hosts[home].mark;
  Run(Minutes(6));
  world_.KillHost(home);
  world_.hosts[home].mark = earlier;
  world_.StartAgent(home);
  Run(Minutes(5));
  EXPECT_EQ(world_.Running().size(), 0);
  EXPECT_THAT(state().hosts.at(NameOfHost(home)).host->problem, HasSubstr("disk is older"));
  world_.AcceptStore();
  Run(Minutes(1));
  EXPECT_EQ(Serving("db"), 1);
}

TEST_F(ProjectScenario, AJobDoesNotFailOverToACloneOfItsHost) {
  Start(WithVolume("db"));
  const size_t home = HostOf("db");
  SimHost& clone = world_.AddHost();
  clone.volumes = world_.hosts[home].volumes;
  clone.labels = world_.hosts[home].labels;
  clone.labels.begin()->second.host = clone.host.name;
  Run(Minutes(1));
  EXPECT_EQ(Serving("db"), 1);
  world_.KillHost(home);
  Run(Minutes(1));
  EXPECT_THAT(WhyUnplaced("db"), HasSubstr("choose one"));
}

TEST_F(ProjectScenario, AFailingCheckDoesNotStopAJobWithDataThatIsStillStarting) {
  JobRequest request = WithVolume("db", "deaf");
  request.spec.container.health = {.http_path = "/", .interval = Seconds(2)};
  world_.Deploy(request);
  Run(Minutes(10));
  EXPECT_EQ(world_.Starts(), 1);
  world_.hosts[HostOf("db")].containers.begin()->second.serves_from = world_.time.now();
  Run(Seconds(5));
  EXPECT_EQ(Serving("db"), 1);
}

TEST_F(ProjectScenario, AStoppedJobReturnsToItsData) {
  Start(WithVolume("db"));
  const size_t home = HostOf("db");
  StopAndFillHost("db", home);
  Start(WithVolume("db"));
  EXPECT_EQ(HostOf("db"), home);
}

TEST_F(ProjectScenario, AVolumeFromBeforeTheRecordsIsFound) {
  world_.hosts[2].volumes.insert("stele.db.data");
  world_.KillAgent(2);
  world_.StartAgent(2);
  Run(Seconds(5));
  Start(WithVolume("db"));
  EXPECT_EQ(HostOf("db"), 2);
}

TEST_F(ProjectScenario, ADrainStopsAJobWithDataAndStartsItAgainInPlace) {
  Start(WithVolume("db"));
  const size_t home = HostOf("db");
  for (const char* reason : {"", kUpdateDrainReason}) {
    world_.Put(DrainKey(NameOfHost(home)), Encode(Drain{reason}));
    Run(Minutes(1));
    EXPECT_EQ(state().instances.size(), 0);
    EXPECT_THAT(WhyUnplaced("db"), HasSubstr("drained"));
    world_.Put(DrainKey(NameOfHost(home)), std::nullopt);
    Settle();
    EXPECT_EQ(HostOf("db"), home);
  }
}

TEST_F(ProjectScenario, AReleasedCopyStaysAndIsNotReturnedTo) {
  Start(WithVolume("db"));
  const size_t old = HostOf("db");
  world_.KillHost(old);
  Run(Minutes(1));
  world_.ForgetHomes();
  EditVolume("stele.db.data", old, &Volume::released);
  Run(Seconds(10));
  const size_t home = HostOf("db");
  world_.StartAgent(old);
  StopAndFillHost("db", home);
  Start(WithVolume("db"));
  EXPECT_EQ(HostOf("db"), home);
  EXPECT_TRUE(world_.hosts[old].volumes.contains("stele.db.data"));

  EditVolume("stele.db.data", old, &Volume::remove);
  Run(Seconds(5));
  EXPECT_FALSE(world_.hosts[old].volumes.contains("stele.db.data"));
  EXPECT_EQ(state().volumes.size(), 1);
}

TEST_F(ProjectScenario, ADisposableJobLeavesItsData) {
  JobRequest request = WithVolume("cache", "db1");
  request.spec.container.disposable = true;
  Start(request);
  world_.KillHost(HostOf("cache"));
  Run(Minutes(1));
  EXPECT_EQ(Serving("cache"), 1);
}

TEST_F(ProjectScenario, AnImagesVolumeSurvivesAnUpdateAndNeverHasTwoUsers) {
  Start(Web(1, "db1", "db"));
  const Strings volumes = VolumesOf(world_.Running("db")[0]->assignment);
  world_.Deploy(Web(1, "db2", "db"));
  EXPECT_EQ(world_.Until([&] { return world_.Running("db").size() > 1; }, Minutes(1)),
            absl::InfiniteDuration());
  ASSERT_EQ(world_.Running("db", "db2").size(), 1);
  EXPECT_EQ(VolumesOf(world_.Running("db")[0]->assignment), volumes);
}

TEST_F(ProjectScenario, AnInstanceLeavesAHostThatCannotStartIt) {
  world_.hosts[0].is_full = true;
  Start(Web(3));
  EXPECT_EQ(world_.RunningByHost()[0], 0);
  Start(Web(3, "v2"));
  EXPECT_EQ(world_.Running("web", "v2").size(), 3);
  Run(Minutes(1));
  const int64_t plans = state().sequence;
  Run(Minutes(5));
  EXPECT_EQ(state().sequence, plans);
}

TEST_F(ProjectScenario, AllInstancesOfAVersionGetOneDigestAndARollbackReturnsToIt) {
  const auto digests = [this] {
    std::set<std::string> all;
    for (const auto& [name, instance] : state().instances) all.insert(instance.status->image);
    return all;
  };
  for (SimHost& host : world_.hosts) host.digests["latest"] = "web@" + host.host.name;
  Start(Web(3, "latest"));
  const std::set<std::string> first = digests();
  EXPECT_EQ(first.size(), 1);
  for (SimHost& host : world_.hosts) host.digests["latest"] = "web@new";
  Start(Web(5, "latest"));
  EXPECT_EQ(digests(), first);
  world_.Edit("web", [](const Job& job) { return Restart(job); });
  Settle();
  EXPECT_EQ(digests(), std::set<std::string>{"web@new"});
  world_.Edit("web", [](const Job& job) { return RollBack(job, ""); });
  Settle();
  EXPECT_EQ(digests(), first);
}

TEST_F(ProjectScenario, AVersionWaitsForItsMigrationWhileTheOldOneIsKeptRunning) {
  JobRequest migration = Once("migrate");
  migration.spec.update.on_failure = UpdatePolicy::OnFailure::kPause;
  JobRequest web = Web(2);
  web.spec.after = {{"migrate", Dependency::Condition::kCompleted}};
  world_.Deploy(migration);
  world_.Deploy(web);
  world_.Until([this] { return !world_.Running("web").empty(); });
  EXPECT_EQ(world_.Running("migrate").size(), 0);
  Settle();
  EXPECT_EQ(world_.Starts(), 3);

  migration.spec.container.image = "crashes";
  web.spec.container.image = "v2";
  world_.Deploy(migration);
  world_.Deploy(web);
  Run(Minutes(1));
  world_.KillHost(HostOf("web"));
  Run(Minutes(1));
  EXPECT_EQ(world_.Running("web", "v1").size(), 2);
  EXPECT_EQ(world_.Running("web", "v2").size(), 0);

  migration.spec.container.image = "batch";
  world_.Deploy(migration);
  Run(Minutes(2));
  EXPECT_EQ(world_.Running("web", "v2").size(), 2);
}

TEST_F(ProjectScenario, AMigrationThatFailsLateIsRunAgainByTheSameDeploy) {
  JobRequest migration = Once("migrate", "slow");
  migration.spec.update.on_failure = UpdatePolicy::OnFailure::kPause;
  JobRequest web = Web(1);
  web.spec.after = {{"migrate", Dependency::Condition::kCompleted}};
  world_.Deploy(web);
  for (const int64_t code : {1, 1, 0}) {
    world_.Deploy(migration);
    Run(Minutes(1));
    EXPECT_EQ(world_.JobNamed("migrate").rollout, Job::Rollout::kInProgress);
    ASSERT_EQ(world_.Running("migrate").size(), 1);
    world_.hosts[HostOf("migrate")].Exit(world_.Running("migrate")[0]->assignment.id, code);
    Run(Seconds(5));
    EXPECT_EQ(Serving(), code == 0 ? 1 : 0);
  }
  EXPECT_EQ(world_.JobNamed("migrate").rollout, Job::Rollout::kComplete);
}

TEST_F(ProjectScenario, AScheduledJobRunsOnceEachTimeAndNotOnADeploy) {
  JobRequest request = Once("report");
  request.spec.schedule = "*/10 * * * *";
  world_.Deploy(request);
  Run(Seconds(5));
  const absl::Time first = world_.JobNamed("report").next_run;
  Run(first - world_.time.wall() - Seconds(1));
  EXPECT_EQ(world_.Starts(), 0);
  Run(Minutes(25));
  EXPECT_EQ(world_.Starts(), 3);
  request.spec.container.command = {"other"};
  world_.Deploy(request);
  Run(Minutes(1));
  EXPECT_EQ(world_.Starts(), 3);
  // Runs that were missed are made up by one.
  world_.store.SetUp(false);
  Run(Minutes(40));
  world_.store.SetUp(true);
  Run(Minutes(2));
  EXPECT_EQ(world_.Starts(), 4);
  world_.Edit("report", [this](const Job& job) { return RunNow(job, world_.time.wall()); });
  Run(Seconds(30));
  EXPECT_EQ(world_.Starts(), 5);
}

JobRequest WithDomain(const std::string& image, int64_t port = 80) {
  JobRequest request = Web(2, image);
  request.spec.container.networks = {{"net"}};
  request.spec.container.health.command = {"check"};
  request.spec.domains = {{"web.example", port}};
  return request;
}

TEST_F(ProjectScenario, AVersionThatVisitorsCannotReachReplacesNothing) {
  for (const bool has_domain : {true, false}) {
    JobRequest request = WithDomain("v1");
    if (!has_domain) request.spec.domains.clear();
    Start(request);
    request.spec.container.image = "loopback";
    world_.Deploy(request);
    const auto has_changed = [this] {
      return Serving() != 2 || world_.Running("web", "v1").size() != 2;
    };
    EXPECT_EQ(world_.Until(has_changed, Seconds(20)), absl::InfiniteDuration());
    for (size_t host = 0; host < world_.hosts.size(); ++host) {
      world_.KillAgent(host);
      world_.StartAgent(host);
    }
    EXPECT_EQ(world_.Until(has_changed), absl::InfiniteDuration());
    EXPECT_THAT(world_.JobNamed("web").reason, HasSubstr("listen on 0.0.0.0:80"));
  }
}

TEST_F(ProjectScenario, AJobThatStopsFirstReturnsFromAVersionThatClosesItsPort) {
  JobRequest request = WithVolume("web");
  request.spec.container.health.command = {"check"};
  Start(request);
  request.spec.container.image = "loopback";
  world_.Deploy(request);
  Run(Minutes(5));
  EXPECT_EQ(world_.Running("web", "v1").size(), 1);
}

TEST_F(ProjectScenario, ADomainDoesNotMoveToAClosedPort) {
  Start(WithDomain("v1"));
  world_.Deploy(WithDomain("v1", 81));
  ExpectServiceFor(Minutes(5), 2);
  for (const auto& [name, instance] : state().instances) {
    EXPECT_EQ(instance.assignment->routes.at(0).port, 80);
    EXPECT_THAT(instance.status->closed_ports, testing::ElementsAre(81));
  }
}

TEST_F(ProjectScenario, ADatabaseNeverHasASecondServerOnItsData) {
  JobRequest request = Web(1, "postgres:16", "live");
  request.spec.container.mounts = {
      {Mount::Type::kVolume, "data", "/data", false, "stele-.data", true}};
  request.spec.update.order = UpdatePolicy::Order::kStartFirst;
  Start(request);
  request.spec.container.image = "postgres:17";
  for (const auto& [name, count] : {std::pair("live", 1), {"live", 2}, {"staging", 1}}) {
    request.name = name;
    request.count = count;
    world_.Deploy(request);
    EXPECT_EQ(world_.Until([this] { return world_.Running().size() > 1; }),
              absl::InfiniteDuration());
    EXPECT_EQ(world_.Running("live", "postgres:17").size(), 1);
  }
}

}  // namespace
}  // namespace stele::fleet::sim
