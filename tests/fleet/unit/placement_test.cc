// The rules of placement as tables: records in, actions out.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/scheduler/plan.h"

namespace stele::fleet {
namespace {

using Records = std::vector<Entry>;

Entry Up(
    const std::string& name, const std::function<void(Host&)>& edit = [](Host&) {}) {
  Host host = {.name = name,
               .address = "10.0.0.1",
               .capacity = {1 << 30, 1000},
               .subnet = absl::StrCat("10.99.", name.substr(1), ".0/24")};
  edit(host);
  return {HostKey(name), Encode(host), 1};
}

Entry Wants(const std::string& name, const std::function<void(Job&, ContainerSpec&)>& edit) {
  Job job = {name, {1, {{"image"}}}};
  edit(job, job.current.spec.container);
  return {JobKey(name), Encode(job), 1};
}

Entry Has(const Volume& volume) { return {VolumeKey(volume.host, volume.name), Encode(volume), 1}; }

Mount Named(const std::string& source) { return {Mount::Type::kVolume, source, "/" + source}; }

Mount Shared(const std::string& source) {
  return {Mount::Type::kVolume, source, "/" + source, false, "stele-p." + source, true};
}

Entry Mounting(const std::string& name, const std::vector<Mount>& mounts, int64_t count = 1) {
  return Wants(name, [&](Job& job, ContainerSpec& spec) {
    spec.mounts = mounts;
    job.count = count;
  });
}

Plan PlanOf(const Records& records) {
  FleetState state;
  EXPECT_EQ(state.Apply({true, 1, records}), Strings());
  return Schedule(state, {absl::UnixEpoch()});
}

// Such as `db/1 h2`, and the reason for what cannot be placed.
std::string Outcome(const Records& records) {
  const Plan plan = PlanOf(records);
  Strings lines;
  for (const Action& action : plan.actions) {
    if (action.write) {
      lines.push_back(
          absl::StrCat(action.write->job, "/", action.write->slot, " ", action.write->host));
    }
  }
  for (const auto& [job, shortfall] : plan.unplaced) lines.push_back(job + ": " + shortfall.reason);
  return absl::StrJoin(lines, ", ");
}

struct Row {
  const char* what;
  Records records;
  const char* outcome;  // its start
};

void ExpectOutcomes(const std::vector<Row>& rows) {
  for (Row row : rows) {
    row.records.insert(row.records.begin(), {Up("h1"), Up("h2")});
    EXPECT_THAT(Outcome(row.records), testing::StartsWith(row.outcome)) << row.what;
  }
}

TEST(FleetPlacement, DataHoldsASlot) {
  const Entry db = Mounting("db", {Named("data")});
  const auto copy = [](const char* host, const Strings& users = {"db/1"}, bool released = false) {
    return Has({.host = host, .name = "stele.db.data", .users = users, .released = released});
  };
  ExpectOutcomes({
      {"no data", {db}, "db/1 h1"},
      {"its own copy", {db, copy("h2")}, "db/1 h2"},
      {"a copy that an agent found", {db, copy("h2", {})}, "db/1 h2"},
      {"its own before a found one", {db, copy("h1", {}), copy("h2")}, "db/1 h2"},
      {"two found copies",
       {db, copy("h1", {}), copy("h2", {})},
       "db: volume stele.db.data is on h1 and h2; choose"},
      {"the host is down",
       {db, copy("h3")},
       "db: it waits for its volume stele.db.data on h3: down"},
      {"the host is drained",
       {db, copy("h2"), {DrainKey("h2"), Encode(Drain())}},
       "db: it waits for its volume stele.db.data on h2: drained"},
      {"released", {db, copy("h3", {"db/1"}, true)}, "db/1 h1"},
      {"a released copy and a new one", {db, copy("h1", {"db/1"}, true), copy("h2")}, "db/1 h2"},
      {"being removed",
       {db, Has({.host = "h1", .name = "stele.db.data", .remove = true})},
       "db/1 h2"},
      {"each slot to its own",
       {Mounting("db", {Named("data")}, 2), copy("h1", {"db/2"}), copy("h2")},
       "db/1 h2, db/2 h1"},
      {"a new slot", {Mounting("db", {Named("data")}, 2), copy("h1")}, "db/1 h1, db/2 h2"},
      {"volumes on two hosts",
       {Mounting("db", {Named("data"), Named("log")}), copy("h1"),
        Has({.host = "h2", .name = "stele.db.log"})},
       "db: volume stele.db.data and volume stele.db.log are on different hosts"},
      {"the image's volume",
       {Mounting("db", {}), Has({.host = "h2", .name = "x", .target = "/d", .users = {"db/1"}})},
       "db/1 h2"},
      {"disposable",
       {Wants("db",
              [](Job&, ContainerSpec& spec) {
                spec.mounts = {Named("data")};
                spec.disposable = true;
              }),
        copy("h3")},
       "db/1 h1"},
      {"another job's volume",
       {Mounting("thief", {{Mount::Type::kVolume, "x", "/x", false, "stele.db.data"}})},
       "thief: volume stele.db.data belongs to another job"},
  });
}

TEST(FleetPlacement, AWritablePathHoldsAJobAndASocketDoesNot) {
  const auto allows = [](Host& host) { host.allows.mounts = {"any"}; };
  const auto records = [&](const char* path, bool read_only) {
    const Plan plan =
        PlanOf({Up("h1", allows), Mounting("db", {{Mount::Type::kBind, path, "/x", read_only}})});
    return std::ranges::count_if(plan.actions,
                                 [](const Action& action) { return action.volume.has_value(); });
  };
  EXPECT_EQ(records("/srv/db", false), 1);
  EXPECT_EQ(records("/srv/db", true), 0);
  EXPECT_EQ(records("/var/run/docker.sock", false), 0);
  ExpectOutcomes(
      {{"its path",
        {Up("h1", allows), Up("h2", allows),
         Mounting("db", {{Mount::Type::kBind, "/srv/db", "/x"}}),
         Has({.host = "h2", .name = "db::srv:db", .path = "/srv/db", .users = {"db/1"}})},
        "db/1 h2"}});
}

TEST(FleetPlacement, JobsThatShareAVolumeGoTogether) {
  const Entry pinned = Wants("b", [](Job& job, ContainerSpec& spec) {
    spec.mounts = {Shared("x")};
    job.current.spec.placement.constraints = {{"host", "h2"}};
  });
  ExpectOutcomes({
      {"two jobs", {Mounting("a", {Shared("x")}), Mounting("b", {Shared("x")})}, "a/1 h1, b/1 h1"},
      {"replicas", {Mounting("a", {Shared("x")}, 2)}, "a/1 h1, a/2 h1"},
      {"by way of a third",
       {Mounting("a", {Shared("x")}), Mounting("b", {Shared("y")}),
        Mounting("c", {Shared("x"), Shared("y")})},
       "a/1 h1, b/1 h1, c/1 h1"},
      {"the second has a constraint", {Mounting("a", {Shared("x")}), pinned}, "a/1 h2, b/1 h2"},
      {"the second has data",
       {Mounting("a", {Shared("x")}), Mounting("b", {Shared("x"), Named("own")}),
        Has({.host = "h2", .name = "stele.b.own"})},
       "a/1 h2, b/1 h2"},
  });
}

TEST(FleetPlacement, TheRecordOfAVolumeComesBeforeItsFirstInstance) {
  const Plan plan = PlanOf({Up("h1"), Mounting("db", {Named("data")})});
  ASSERT_EQ(plan.actions.size(), 2);
  EXPECT_EQ(plan.actions[0].volume,
            (Volume{.host = "h1", .name = "stele.db.data", .source = "data", .users = {"db/1"}}));
}

TEST(FleetPlacement, AHostMustOfferWhatTheJobNeeds) {
  const auto web = [](int64_t count) {
    return Wants("web", [count](Job& job, ContainerSpec& spec) {
      spec.networks = {{"p_default"}};
      spec.ports = {{80, 8080}};
      job.count = count;
    });
  };
  const auto no_network = [](Host& host) {
    host.subnet.clear();
    host.network_problem = "off";
  };
  const auto needs = [](const std::function<void(ContainerSpec&)>& edit) {
    return Wants("a", [&](Job&, ContainerSpec& spec) { edit(spec); });
  };
  ExpectOutcomes({
      {"an entrance is no fixed port", {web(3)}, "web/1 h1, web/2 h2, web/3 h1"},
      {"a host without the network", {web(1), Up("h1", no_network)}, "web/1 h2"},
      {"the default network is no condition",
       {needs([](auto& spec) { spec.networks = {{kDefaultNetwork}}; }), Up("h1", no_network)},
       "a/1 h1"},
      {"no host has it",
       {web(3), Up("h1", no_network), Up("h2", no_network)},
       "web/1 h1, web/2 h2, web: 2 hosts: port 8080/tcp is in use"},
      {"one is setting it up",
       {web(1), Up("h1", no_network), Up("h2", [](Host& host) { host.subnet = ""; })},
       "web: 1 host: its network is not set up yet; 1 host: no network: off"},
      {"the key",
       {needs([](auto& spec) {
          spec.files = {{"/s", {{.path = "", .data = "", .key_id = "k"}}}};
        }),
        Up("h2", [](Host& host) { host.key_id = "k"; })},
       "a/1 h2"},
      {"an external volume",
       {needs([](auto& spec) {
         spec.mounts = {{Mount::Type::kVolume, "v", "/v", false, "v", false, true}};
       })},
       "a: 2 hosts: the agent lacks --allow-volume v"},
  });
  const std::vector<EngineOptions> weakening = {{.security = {"seccomp=unconfined"}},
                                                {.sysctls = {{"vm.swappiness", "1"}}},
                                                {.devices = {"/dev/sda"}},
                                                {.log_driver = "syslog"},
                                                {.log_options = {{"path", "/etc/passwd"}}},
                                                {.runtime = "other"},
                                                {.namespaces = {{"pid", "host"}}},
                                                {.oom_score = -1000},
                                                {.gpus = 1},
                                                {.ulimits = {{"rtprio", 99, 99}}}};
  for (const EngineOptions& options : weakening) {
    EXPECT_EQ(Outcome({Up("h1"), needs([&](auto& spec) { spec.options = options; })}),
              "a: 1 host: the agent lacks --allow-privileged");
  }
  const EngineOptions harmless = {.ulimits = {{"nofile", 1, 2}},
                                  .security = {"no-new-privileges"},
                                  .sysctls = {{"net.core.somaxconn", "9"}},
                                  .log_options = {{"max-size", "1m"}}};
  EXPECT_EQ(Outcome({Up("h1"), needs([&](auto& spec) { spec.options = harmless; })}), "a/1 h1");
}

TEST(FleetPlacement, APausedJobIsOnTheNetworkIfTheVersionThatItStartsIs) {
  const Plan plan =
      PlanOf({Up("h1"), Wants("web", [](Job& job, ContainerSpec&) {
                job.previous = {1, {{.image = "old", .networks = {{"p_default"}}}}, true};
                job.rollout = Job::Rollout::kPaused;
              })});
  ASSERT_EQ(plan.actions.size(), 2);
  EXPECT_EQ(plan.actions[0].records.at(0).key, NetworkJobKey("web"));
}

TEST(FleetPlacement, AHostHasAnAddressForEachOf253Instances) {
  const Plan plan = PlanOf({Up("h1"), Wants("web", [](Job& job, ContainerSpec& spec) {
                              spec.networks = {{"p_default"}};
                              job.count = 255;
                            })});
  std::set<std::string> addresses;
  for (const Action& action : plan.actions) {
    if (action.write) addresses.insert(action.write->address);
  }
  EXPECT_EQ(addresses.size(), 253);
  for (const char* reserved : {"", "10.99.1.0", "10.99.1.1", "10.99.1.255"}) {
    EXPECT_FALSE(addresses.contains(reserved));
  }
  EXPECT_EQ(plan.unplaced.at("web").reason, "1 host: no free address in its subnet");
}

TEST(FleetPlacement, AJobStartsWhenItsDependencyMeetsTheCondition) {
  using Condition = Dependency::Condition;
  using State = InstanceStatus::State;
  struct Case {
    InstanceStatus status;
    bool finished;
    std::vector<Condition> met;
  };
  const std::vector<Case> cases = {
      {{.state = State::kStarting}, false, {}},
      {{.state = State::kStarting, .has_run = true}, false, {Condition::kStarted}},
      {{.state = State::kReady, .stable = true, .has_run = true},
       false,
       {Condition::kStarted, Condition::kHealthy}},
      {{.state = State::kExited, .failures = 1}, true, {Condition::kStarted}},
      {{.state = State::kExited, .stable = true},
       true,
       {Condition::kStarted, Condition::kHealthy, Condition::kCompleted}}};
  for (const Case& each : cases) {
    for (const Condition condition :
         {Condition::kStarted, Condition::kHealthy, Condition::kCompleted}) {
      const Assignment db = {.host = "h1",
                             .id = "db-1-a",
                             .job = "db",
                             .container = {"image"},
                             .finished = each.finished};
      const Plan plan = PlanOf({Up("h1"),
                                Mounting("db", {}),
                                {AssignmentKey("h1", db.id), Encode(db)},
                                {StatusKey("h1", db.id), Encode(each.status)},
                                Wants("web", [&](Job& job, ContainerSpec&) {
                                  job.current.spec.after = {{"db", condition}};
                                })});
      EXPECT_EQ(plan.awaited.empty(), std::ranges::count(each.met, condition) > 0)
          << Encode(each.status) << " " << NameOf(condition);
    }
  }
}

}  // namespace
}  // namespace stele::fleet
