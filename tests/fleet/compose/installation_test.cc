#include "src/fleet/compose/installation.h"

#include <gmock/gmock.h>

#include "src/fleet/model/deployment.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/records.h"
#include "tests/fleet/compose/compose_case.h"

namespace stele::fleet {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kShop[] = R"(services:
  db: {image: a, volumes: [data:/data]}
  web: {image: a, depends_on: [db], x-stele: {beside: db}}
)";

class InstallationTest : public ComposeTest {
 protected:
  absl::StatusOr<Installation> Try(const std::string& project, const std::string& text) {
    options_.project = project;
    return Install(Accepted(text), state_, /*prunes=*/true);
  }

  // Stores the jobs, and the records that the scheduler would write.
  Installation Apply(const std::string& project, const std::string& text = kShop) {
    Installation installation = Try(project, text).value();
    for (const JobRequest& job : installation.jobs) {
      state_.jobs[job.name].job = Deploy({}, job, absl::UnixEpoch());
      for (const Mount& mount : job.spec.container.mounts) {
        state_.volumes[{mount.volume, "h1"}] = {{"h1", mount.volume, project, mount.source}};
      }
    }
    return installation;
  }

  static Strings NamesIn(const Installation& installation) {
    Strings names;
    for (const JobRequest& job : installation.jobs) {
      names.push_back(job.name);
      for (const Mount& mount : job.spec.container.mounts) names.push_back(mount.volume);
    }
    return names;
  }

  std::string Refusal(const std::string& project, const std::string& text) {
    return std::string(Try(project, text).status().message());
  }

  FleetState state_;
};

TEST_F(InstallationTest, ARoleForThePrefixOfAProjectGetsJobsWithThatPrefix) {
  options_.project = "shop";
  const auto may_write = [](const std::string& job) { return job.starts_with("shop-"); };
  const Installation shop = Install(Accepted(kShop), state_, /*prunes=*/false, may_write).value();
  EXPECT_THAT(NamesIn(shop), ElementsAre("shop-db", "stele-shop.data", "shop-web"));
  EXPECT_EQ(shop.jobs[1].spec.after[0].job, "shop-db");
}

TEST_F(InstallationTest, ANameIsReportedOnceItIsAmbiguousForSomeCaller) {
  const auto on_edge = [](const std::string& service) {
    return "services: {" + service +
           ": {image: a, networks: [edge]}}\nnetworks: {edge: {external: true}}\n";
  };
  const auto ambiguity = ::testing::Contains(
      HasSubstr("on the network edge, the name api leads proxy to any of the jobs api, test-api"));
  Apply("live", on_edge("api"));
  EXPECT_THAT(Apply("test", on_edge("api")).warnings, ElementsAre(HasSubstr("runs as test-api")));
  EXPECT_THAT(Apply("front", on_edge("proxy")).warnings, ambiguity);
  EXPECT_THAT(Apply("live", on_edge("api")).warnings, ambiguity);
  EXPECT_THAT(Apply("other", "services: {web: {image: a}}").warnings, IsEmpty());
}

TEST_F(InstallationTest, AnOwnServiceThatAnotherProjectsHidesIsReported) {
  const std::string edge = "\nnetworks: {edge: {external: true}}\n";
  Apply("shop", "services: {db: {image: a, networks: [edge]}}" + edge);
  EXPECT_THAT(
      Apply("blog", "services: {db: {image: a}, web: {image: a, networks: [edge]}}" + edge)
          .warnings,
      ::testing::Contains(HasSubstr("on the network edge, the name db leads web to the job db")));
}

TEST_F(InstallationTest, RunReplacesAServiceOnlyIfThatKeepsItsPortsVariablesAndDomains) {
  Apply("shop",
        "services: {web: {image: 'a:1', ports: ['8080:80'], environment: {MODE: live}, "
        "x-stele: {domains: [shop.test]}}}");
  const Job& web = *state_.jobs.at("web").job;
  const auto refusal = [&web](const auto& change) {
    ContainerSpec run = web.current.spec.container;
    change(run);
    return std::string(CheckReplacesService(web, run).message());
  };
  EXPECT_EQ(refusal([](ContainerSpec& run) { run.image = "a:2"; }), "");
  EXPECT_EQ(refusal([](ContainerSpec& run) { run.environment["MODE"] = "test"; }), "");
  EXPECT_THAT(refusal([](ContainerSpec& run) { run.ports.clear(); }), HasSubstr("port 8080/tcp"));
  EXPECT_THAT(refusal([](ContainerSpec& run) { run.environment.clear(); }), HasSubstr("MODE"));
  EXPECT_THAT(refusal([](ContainerSpec& run) { run.image = "b"; }), HasSubstr("its domains"));
}

TEST_F(InstallationTest, TheFirstProjectHasThePlainNamesAndASecondItsOwn) {
  const Installation shop = Apply("shop");
  EXPECT_THAT(NamesIn(shop), ElementsAre("db", "stele.db.data", "web"));
  EXPECT_THAT(shop.warnings, IsEmpty());
  const Installation blog = Apply("blog");
  EXPECT_THAT(NamesIn(blog), ElementsAre("blog-db", "stele-blog.data", "blog-web"));
  EXPECT_THAT(blog.warnings, testing::Each(HasSubstr("use -p shop")));
  EXPECT_EQ(blog.jobs[1].spec.after[0].job, "blog-db");
  EXPECT_EQ(blog.jobs[1].spec.placement.beside, Strings{"blog-db"});
  EXPECT_EQ(Apply("shop").jobs, shop.jobs);
  EXPECT_EQ(Apply("blog").jobs, blog.jobs);
}

TEST_F(InstallationTest, AVolumeStaysWithItsProjectWhenTheNamesOfJobsChange) {
  Apply("shop");
  Apply("blog");
  state_.jobs.clear();
  EXPECT_THAT(NamesIn(Apply("blog")), ElementsAre("db", "stele-blog.data", "web"));
  EXPECT_THAT(NamesIn(Apply("shop")), ElementsAre("shop-db", "stele.db.data", "shop-web"));
  state_.jobs.clear();
  const Installation third = Apply("third");
  EXPECT_THAT(NamesIn(third), ElementsAre("db", "stele-third.data", "web"));
  EXPECT_THAT(third.warnings, ElementsAre(HasSubstr("starts with an empty one")));
}

TEST_F(InstallationTest, ARenamedServiceKeepsItsVolume) {
  Apply("shop");
  const Installation renamed = Apply(
      "shop", "services: {sql: {image: a, volumes: [data:/data]}, web: {image: a, profiles: [x]}}");
  EXPECT_THAT(NamesIn(renamed), ElementsAre("sql", "stele.db.data"));
  EXPECT_EQ(renamed.orphans, Strings{"db"});
}

TEST_F(InstallationTest, NothingStartsEmptyBesideItsLikelyDataWithoutAWarning) {
  const auto warnings = [this](const std::string& project, const std::string& mounts) {
    return Try(project, absl::StrCat(kWeb, "    volumes: ", mounts)).value().warnings;
  };
  Apply("shop", absl::StrCat(kWeb, "    volumes: [./files:/f, v:/v]\nvolumes: {v: {name: one}}"));
  for (auto& [name, stored] : state_.volumes) stored.volume.filled = true;
  EXPECT_THAT(warnings("shop", "[./files:/f, v:/v]\nvolumes: {v: {name: two}}"),
              ElementsAre(HasSubstr("stays in volume stele-.one")));
  EXPECT_THAT(warnings("shop", "[./files:/f, ./files/sub:/s]"),
              testing::Contains(HasSubstr("may already have files there")));
  state_.jobs.clear();
  EXPECT_THAT(warnings("renamed", "[./files:/f]"), ElementsAre(HasSubstr("use -p shop")));
  state_.hosts["h1"].host = Host{.name = "h1", .address = "", .compose_volumes = {"blog_data"}};
  EXPECT_THAT(warnings("blog", "[data:/d]"), ElementsAre(HasSubstr("volume blog_data")));
}

TEST_F(InstallationTest, ComposeFileNamesTheFiles) {
  options_.environment["COMPOSE_FILE"] = "a.yaml:b.yaml";
  EXPECT_THAT(FilesInEnvironment(options_), ElementsAre("a.yaml", "b.yaml"));
}

TEST_F(InstallationTest, AJobOrVolumeWithoutAProjectJoinsTheFirstThatNamesIt) {
  const std::string named = absl::StrCat(kShop, "volumes: {data: {name: own}}");
  state_.jobs["db"].job =
      Job{"db", {1, {{.image = "a", .mounts = {{Mount::Type::kVolume, "data", "/data"}}}}}};
  EXPECT_THAT(NamesIn(*Try("shop", named)), ElementsAre("db", "stele.db.data", "web"));
  state_.jobs.clear();
  EXPECT_THAT(NamesIn(*Try("shop", named)), ElementsAre("db", "stele-.own", "web"));
  state_.volumes[{"stele.db.data", "h1"}] = {{"h1", "stele.db.data"}};
  EXPECT_THAT(NamesIn(*Try("shop", named)), ElementsAre("db", "stele.db.data", "web"));
}

TEST_F(InstallationTest, AJobOfFleetRunJoinsOnlyAProjectWithTheSameProgram) {
  const auto run = [this](const std::string& name, ContainerSpec spec) {
    spec.networks = {{kDefaultNetwork}};
    state_.jobs[name].job = Job{name, {1, {spec}}};
  };
  const std::vector<Mount> data = {{Mount::Type::kVolume, "data", "/data"}};
  run("db", {.image = "docker.io/library/a:1", .mounts = data});
  run("web", {.image = "b"});
  EXPECT_THAT(NamesIn(*Try("shop", kShop)), ElementsAre("db", "stele.db.data", "shop-web"));
  run("db", {.image = "a", .environment = {{"PASSWORD", "theirs"}}, .mounts = data});
  EXPECT_THAT(Refusal("shop", kShop), HasSubstr("but the same volume"));
  run("db", {.image = "b", .mounts = {{Mount::Type::kVolume, "files", "/data"}}});
  EXPECT_THAT(NamesIn(*Try("shop", kShop)), ElementsAre("shop-db", "stele-shop.data", "shop-web"));
}

TEST_F(InstallationTest, ARequestByFlagsKeepsTheProjectsVolume) {
  Apply("shop");
  Apply("blog");
  const JobRequest flags = {"blog-db",
                            {{.image = "b", .mounts = {{Mount::Type::kVolume, "data", "/new"}}}}};
  const ContainerSpec spec = InProjectOf(*state_.jobs["blog-db"].job, flags).spec.container;
  EXPECT_EQ(spec.mounts[0].volume, "stele-blog.data");
  EXPECT_EQ(spec.mounts[0].target, "/new");
  EXPECT_EQ(spec.networks[0].network, "blog_default");
}

TEST_F(InstallationTest, APortOrADomainLeadsToOneJob) {
  const std::string web = absl::StrCat(kWeb, "    ports: [\"80:80\"]\n");
  EXPECT_TRUE(IsIngressPort(
      Apply("shop", web + "    x-stele: {domains: a.example}").jobs[0].spec.container.ports[0]));
  EXPECT_THAT(Refusal("blog", web), HasSubstr("already answers on port 80/tcp for web"));
  EXPECT_THAT(Refusal("blog", absl::StrCat(kWeb, "    x-stele: {domains: a.example}")),
              HasSubstr("leads to web"));
  const Installation pinned =
      Apply("blog", web + "    deploy: {placement: {constraints: [host==h2]}}");
  EXPECT_FALSE(IsIngressPort(pinned.jobs[0].spec.container.ports[0]));
  EXPECT_TRUE(IsIngressPort(Apply("shop", web).jobs[0].spec.container.ports[0]));
}

TEST_F(InstallationTest, TheDirectoryOfTheFilesDoesNotChangeTheJobs) {
  const std::string text = absl::StrCat(kWeb, "    volumes: [./data:/data]\n");
  const Installation first = Apply("shop", text);
  Save("elsewhere/c.yaml", text);
  options_.path = directory_ + "/elsewhere/c.yaml";
  EXPECT_EQ(Install(*ReadCompose(options_), state_)->jobs, first.jobs);
}

TEST_F(InstallationTest, ABackupThatCannotHappenIsRefused) {
  const auto refusal = [this](const std::string& mounts) {
    return Refusal("shop",
                   absl::StrCat(kWeb, "    x-stele: {backup: {keep: 7d}}\n    volumes: ", mounts));
  };
  EXPECT_THAT(refusal("[/srv/a:/a]"), HasSubstr("mount a plain named volume"));
  EXPECT_EQ(refusal("[/srv/a:/a, v:/v]"), "");
  Host& host = state_.hosts["h1"].host.emplace(Host{.name = "h1", .address = "10.0.0.1"});
  EXPECT_THAT(refusal("[v:/v]"), HasSubstr("--backup-url"));
  host.makes_backups = true;
  EXPECT_EQ(refusal("[v:/v]"), "");
}

TEST_F(InstallationTest, AMissingNetworkIsAWarning) {
  state_.hosts["h1"].host =
      Host{.name = "h1", .address = "10.0.0.1", .network_problem = "it is off"};
  EXPECT_THAT(Apply("shop").warnings,
              ElementsAre(HasSubstr("db, web can be reached only at published ports")));
}

TEST_F(InstallationTest, WithoutAProjectOnlyPlainServicesAreDeployed) {
  const Installation plain = InstallPlainly(Accepted(kShop), state_, "why").value();
  for (const JobRequest& job : plain.jobs) EXPECT_EQ(FormatOf(job.spec), 1);
  for (const char* keys :
       {"    shm_size: 1m", "    volumes: [v:/v]\n  b: {image: a, volumes: [v:/v]}"}) {
    EXPECT_FALSE(InstallPlainly(Accepted(absl::StrCat(kWeb, keys)), state_, "why").ok()) << keys;
  }
  const std::string ordered =
      absl::StrCat(kWeb, "  b: {image: a, depends_on: {web: {condition: service_healthy}}}");
  EXPECT_FALSE(InstallPlainly(Accepted(ordered), state_, "why").ok());
  Apply("shop");
  EXPECT_FALSE(InstallPlainly(Accepted(kShop), state_, "why").ok());
}

TEST_F(InstallationTest, ASecretIsNeverStoredWithoutAKey) {
  JobRequest job =
      Accepted(absl::StrCat(kWeb, "    secrets: [s]\nsecrets: {s: {content: hunter2}}")).jobs[0];
  const std::string plain = job.spec.container.files[0].files[0].data;
  EXPECT_THAT(std::string(SealFiles(job, std::nullopt).message()), HasSubstr("--secret-key"));
  ASSERT_TRUE(SealFiles(job, SecretKey::FromText("key")).ok());
  EXPECT_THAT(Encode(Deploy({}, job, absl::UnixEpoch())), testing::Not(HasSubstr(plain)));
}

TEST_F(InstallationTest, ASecondDatabaseIsRefusedAndOtherSharingIsNot) {
  const std::map<std::string, bool> is_refused = {
      {"db: {image: a, volumes: [v:/data]}", true},
      {"store: {image: 'bitnami/redis:7', volumes: [v:/data]}", true},
      {"main: {image: a, volumes: [v:/var/lib/postgresql/data]}", true},
      {"db: {image: a, volumes: [/srv/rows:/data]}", true},
      {"db: {image: a, volumes: ['v:/data:ro']}", false},
      {"db: {image: postgres, volumes: [v:/backups, own:/data]}", false},
      {"admin: {image: mongo-express, volumes: [v:/data]}", false},
      {"web: {image: a, volumes: [v:/uploads]}", false},
  };
  for (const auto& [service, expected] : is_refused) {
    state_ = {};
    const std::string file = "services: {" + service + "}\nvolumes: {v: {name: common}}";
    Apply("live", file);
    EXPECT_EQ(Refusal("staging", file).find("second database") != std::string::npos, expected)
        << service;
    EXPECT_EQ(Refusal("live", file), "");
  }
}

TEST_F(InstallationTest, BuildsFollowTheImagesThatTheyNameAndThenTheirDependencies) {
  options_.builds = true;
  Save("Dockerfile", "FROM scratch AS p-a");
  Save("a/Dockerfile", "FROM scratch\r\nCOPY --from=p-b:latest /x /x\r\n");
  const ComposeFile file = Accepted(R"(services:
  a: {build: a}
  b: {build: {additional_contexts: {base: "service:c"}}}
  c: {build: ., depends_on: [a]}
  d: {build: ., depends_on: [e]}
  e: {build: .}
)");
  Strings order;
  for (const ImageBuild& build : file.builds) order.push_back(build.image);
  EXPECT_THAT(order, ElementsAre("p-c", "p-b", "p-a", "p-e", "p-d"));
}

TEST_F(InstallationTest, ACopyThatWasRestoredForTheProjectComesBeforeAName) {
  const std::string file = std::string(kShop) + "volumes: {data: {name: rows}}\n";
  EXPECT_EQ(NamesIn(Apply("shop", file))[1], "stele-.rows");
  Volume& copy = state_.volumes[{"stele-drill.data", "h2"}].volume;
  copy = {"h2", "stele-drill.data", "drill", "data"};
  copy.cause = "a restore";
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(NamesIn(Apply("drill", file))[1], copy.name);
  }
  EXPECT_EQ(NamesIn(Apply("shop", file))[1], "stele-.rows");
}

TEST(FleetMigration, OnlyUpdatesThatWaitForItsEndAreWithdrawnWithIt) {
  FleetState state;
  const auto update = [&](const std::string& name, const std::vector<Dependency>& after) -> Job& {
    JobRequest request = {name, {.container = {.image = "old", .project = "shop"}, .after = after}};
    const Job old = Completed(Deploy({}, request, absl::UnixEpoch()));
    request.spec.container.image = "new";
    return state.jobs[name].job.emplace(Deploy(old, request, absl::UnixEpoch()));
  };
  Job& migration = update("migrate", {});
  update("web", {{"migrate", Dependency::Condition::kCompleted}});
  update("front", {{"web"}});
  update("beside", {{"migrate"}});
  Job& done = update("done", {{"migrate", Dependency::Condition::kCompleted}});
  done = Completed(done);
  EXPECT_EQ(UpdatesWaitingFor(state, "migrate"), (Strings{"web", "front"}));
  EXPECT_EQ(UpdatesWaitingFor(state, "web"), Strings());
  EXPECT_EQ(UpdatesWaitingFor(state, "absent"), Strings());
  migration = Completed(migration);
  EXPECT_EQ(UpdatesWaitingFor(state, "migrate"), Strings());
}

}  // namespace
}  // namespace stele::fleet
