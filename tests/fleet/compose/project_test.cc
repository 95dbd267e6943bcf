// What Compose files say about projects: names, networks, files, order, and other files.
#include <gmock/gmock.h>

#include "absl/strings/escaping.h"
#include "src/fleet/model/data.h"
#include "tests/fleet/compose/compose_case.h"

namespace stele::fleet {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using ProjectTest = ComposeTest;

TEST_F(ProjectTest, TheNameComesFromTheFlagTheVariableTheFileOrTheDirectory) {
  const std::string text = absl::StrCat(kWeb, "    user: $COMPOSE_PROJECT_NAME\n");
  const auto name = [&](const std::string& first_line) {
    Save("My Shop.v2/c.yaml", first_line + text);
    const ComposeFile file = ReadCompose(options_).value();
    EXPECT_EQ(file.jobs[0].spec.container.user, file.project);
    EXPECT_EQ(*ReadProjectName(options_), file.project);
    return file.project;
  };
  options_.path = directory_ + "/My Shop.v2/c.yaml";
  EXPECT_EQ(name("name: file\n"), "p");
  options_.project = "";
  EXPECT_EQ(name(""), "myshopv2");
  EXPECT_EQ(name("name: file\n"), "file");
  EXPECT_NE(name("name: \u0430-1\n"), name("name: \u0431-1\n"));
  Save("My Shop.v2/.env", "COMPOSE_PROJECT_NAME=env\n");
  EXPECT_EQ(name("name: file\n"), "env");
}

TEST_F(ProjectTest, NetworksHaveComposesNames) {
  const ComposeFile file = Accepted(R"(services:
  web:
    image: a
    container_name: Front
    hostname: www
    links: ["db:sql"]
    networks: {back: {aliases: [app]}, proxy: }
  db: {image: a, networks: [back]}
  lonely: {image: a, network_mode: none}
networks: {back: {internal: true}, proxy: {external: true}}
)");
  EXPECT_THAT(file.warnings, IsEmpty());
  EXPECT_THAT(file.jobs[0].spec.container.networks,
              ElementsAre(Attachment{"p_back", {"app", "web", "front", "www"}, true},
                          Attachment{"proxy", {"web", "front", "www"}}));
  EXPECT_THAT(file.jobs[1].spec.container.networks,
              ElementsAre(Attachment{"p_back", {"db", "sql"}, true}));
  EXPECT_THAT(file.jobs[2].spec.container.networks, IsEmpty());
  EXPECT_EQ(file.jobs[2].spec.container.network_of, "none");
}

TEST_F(ProjectTest, ADomainGoesToTheFirstPortUnlessItNamesOne) {
  const auto domains = [&](const std::string& keys) {
    return Accepted(kWeb + keys).jobs[0].spec.domains;
  };
  EXPECT_THAT(domains("    x-stele: {domains: A.example}"), ElementsAre(Domain{"a.example", 80}));
  EXPECT_THAT(domains("    expose: [8000, 443]\n    x-stele: {domains: [a.example, {name: "
                      "b.example, tls_port: 9}]}"),
              ElementsAre(Domain{"a.example", 8000, 443}, Domain{"b.example", 0, 9}));
}

TEST_F(ProjectTest, ReadsTheEnginesOptions) {
  const ContainerSpec spec = Container(R"(hostname: "n{{.Task.Slot}}"
    ulimits: {memlock: -1, nofile: {soft: 1, hard: 2}}
    shm_size: 1m
    security_opt: ["no-new-privileges:true", "apparmor:unconfined"]
    sysctls: [net.core.somaxconn=9]
    dns: 10.0.0.53
    extra_hosts: ["a:10.0.0.1", "b=[::1]"]
    devices: [/dev/a, "/dev/b:r"]
    logging: {driver: local, options: {max-size: 1m}}
    ipc: host
    memswap_limit: -1
    deploy: {resources: {reservations: {devices: [{capabilities: [gpu], count: 2}]}}})");
  EXPECT_TRUE(spec.has_templates);
  EXPECT_EQ(spec.options, (EngineOptions{.hostname = "n{{.Task.Slot}}",
                                         .ulimits = {{"memlock", -1, -1}, {"nofile", 1, 2}},
                                         .shm_bytes = 1 << 20,
                                         .security = {"no-new-privileges", "apparmor=unconfined"},
                                         .sysctls = {{"net.core.somaxconn", "9"}},
                                         .dns = {"10.0.0.53"},
                                         .extra_hosts = {"a:10.0.0.1", "b:::1"},
                                         .devices = {"/dev/a:/dev/a:rwm", "/dev/b:/dev/b:r"},
                                         .log_driver = "local",
                                         .log_options = {{"max-size", "1m"}},
                                         .namespaces = {{"ipc", "host"}},
                                         .swap_bytes = -1,
                                         .gpus = 2}));
}

TEST_F(ProjectTest, AMigrationRunsOnceAndIsNeverRolledBack) {
  const ComposeFile file = Accepted(R"(services:
  web:
    image: a
    depends_on:
      migrate: {condition: service_completed_successfully}
      db: {condition: service_healthy, restart: true}
      optional: {condition: service_started, required: false}
  migrate: {image: a, depends_on: [db]}
  db: {image: a}
)");
  EXPECT_THAT(file.jobs[0].spec.after,
              ElementsAre(Dependency{"migrate", Dependency::Condition::kCompleted},
                          Dependency{"db", Dependency::Condition::kHealthy}));
  EXPECT_EQ(file.jobs[1].spec.container.restart.condition, RestartPolicy::Condition::kNever);
  EXPECT_EQ(file.jobs[1].spec.update.on_failure, UpdatePolicy::OnFailure::kPause);
  EXPECT_THAT(file.jobs[2].spec.after, IsEmpty());
  EXPECT_THAT(file.warnings, IsEmpty());
}

TEST_F(ProjectTest, ARelativePathIsSentAndIsAVolumeIfAnyServiceWritesIt) {
  Save("conf/d/a.conf", std::string("\0\xff\r\n", 4));
  const ComposeFile file = Accepted(R"(services:
  a: {image: a, volumes: ["./conf:/conf:ro", "./data/:/data:ro", /anonymous]}
  b: {image: a, volumes: [{type: bind, source: data, target: /d}]}
)");
  const ContainerSpec& a = file.jobs[0].spec.container;
  EXPECT_EQ(a.mounts[0].volume, "");
  const File& sent = FilesAt(a, "/conf")->files.at(0);
  EXPECT_EQ(sent.path, "d/a.conf");
  EXPECT_EQ(sent.data, "AP8NCg==");
  EXPECT_EQ(a.mounts[1].volume, StandInName("p", "data"));
  EXPECT_EQ(a.mounts[1].volume, file.jobs[1].spec.container.mounts[0].volume);
  EXPECT_TRUE(a.mounts[1].shared);
  EXPECT_TRUE(IsAnonymous(a.mounts[2]));
  EXPECT_EQ(MissingAllowance({}, a), "");
  Save("conf/large", std::string(256 << 10, 'x'));
  EXPECT_THAT(Errors(absl::StrCat(kWeb, "    volumes: [./conf:/conf:ro]")),
              ElementsAre(HasSubstr("256 KiB")));
  EXPECT_EQ(Accepted(absl::StrCat(kWeb, "    volumes: [./conf:/conf]"))
                .imports.count(StandInName("p", "conf")),
            1);
}

TEST_F(ProjectTest, ReplicasShareAVolumeUnlessTheyAreSpread) {
  EXPECT_TRUE(Container("volumes: [v:/v]").mounts[0].shared);
  EXPECT_FALSE(Container("volumes: [v:/v]\n    deploy: {placement: {max_replicas_per_node: 1}}")
                   .mounts[0]
                   .shared);
  EXPECT_FALSE(Container("volumes: [/srv:/v]").mounts[0].shared);
  EXPECT_TRUE(
      Container("volumes: [/srv:/v:ro]\n  b: {image: a, volumes: [/srv:/v]}").mounts[0].shared);
}

TEST_F(ProjectTest, VolumesHaveNamesAndDrivers) {
  const auto volume = [&](const std::string& definition) {
    return Container("volumes: [v:/v]\nvolumes: {v: " + definition + "}");
  };
  EXPECT_EQ(volume("{name: own}").mounts[0].volume, "stele-.own");
  EXPECT_EQ(MissingAllowance({}, volume("{external: true}")), "--allow-volume v");
  EXPECT_EQ(MissingAllowance({}, volume("{external: {name: x}}")), "--allow-volume x");
  const ContainerSpec nfs = volume("{driver: local, driver_opts: {type: nfs, device: \":/x\"}}");
  EXPECT_EQ(MissingAllowance({}, nfs), "--allow-volume stele-p.v");
  EXPECT_THAT(DataOf("web", nfs), IsEmpty());
}

TEST_F(ProjectTest, SecretsAndConfigsAreFiles) {
  Save("pw.txt", "hunter2\n");
  options_.environment = {{"TOKEN", "t"}};
  const ContainerSpec spec =
      Container(R"(secrets: [pw, {source: token, target: t, mode: 0440, uid: "5"}]
    configs: [conf]
secrets: {pw: {file: pw.txt}, token: {environment: TOKEN}}
configs: {conf: {content: "a=$TOKEN"}})");
  EXPECT_THAT(spec.files,
              ElementsAre(FileSet{"/run/secrets/pw",
                                  {{"", absl::Base64Escape("hunter2\n"), 0444, 0, 0, "unsealed"}}},
                          FileSet{"/run/secrets/t",
                                  {{"", absl::Base64Escape("t"), 0440, 5, 0, "unsealed"}}},
                          FileSet{"/conf", {{"", absl::Base64Escape("a=t")}}}));
}

TEST_F(ProjectTest, ALaterFileIsLaidOverAnEarlierOne) {
  Save("sub/more.yaml", R"(services:
  web:
    command: [two]
    environment: {B: two}
    ports: ["81:81", "80:80"]
    volumes: [other:/data]
    dns: !override [10.0.0.2]
    user: !reset null
    env_file: e.env
  extra: {image: b}
)");
  Save("e.env", "C=first-directory");
  options_.later_paths = {directory_ + "/sub/more.yaml"};
  const ComposeFile file = Accepted(absl::StrCat(kWeb, R"(    command: [one]
    environment: [A=one, B=one]
    ports: ["80:80"]
    volumes: [v:/data, w:/log]
    dns: [10.0.0.1]
    user: u
)"));
  ASSERT_EQ(file.jobs.size(), 2);
  const ContainerSpec& spec = file.jobs[0].spec.container;
  EXPECT_EQ(spec.command, Strings{"two"});
  EXPECT_EQ(spec.environment, (StringMap{{"A", "one"}, {"B", "two"}, {"C", "first-directory"}}));
  EXPECT_EQ(spec.ports.size(), 2);
  EXPECT_THAT((Strings{spec.mounts.at(0).source, spec.mounts.at(1).source}),
              ElementsAre("w", "other"));
  EXPECT_EQ(spec.options.dns, Strings{"10.0.0.2"});
  EXPECT_EQ(spec.user, "");
  Save("sub/more.yaml", "services:\n  web:\n    init: maybe\n");
  EXPECT_THAT(Errors(kWeb), ElementsAre(HasSubstr("sub/more.yaml:3: services.web.init")));
}

TEST_F(ProjectTest, ExtendedAndIncludedFilesKeepTheirOwnDirectories) {
  Save("lib/base.yaml",
       "services:\n  root: {image: a, env_file: e.env}\n  base: {extends: root, user: u}\n");
  Save("lib/e.env", "A=lib");
  Save("db/compose.yaml",
       "name: other\nservices:\n  db: {image: $IMAGE, volumes: [./data:/data]}\n");
  Save("db/.env", "IMAGE=postgres");
  const ComposeFile file = Accepted(R"(include: [db/compose.yaml]
services:
  web: {extends: {file: lib/base.yaml, service: base}, environment: {B: own}, depends_on: [db]}
  copy: {extends: web, user: v}
)");
  ASSERT_EQ(file.jobs.size(), 3);
  EXPECT_EQ(file.jobs[0].spec.container.user, "u");
  EXPECT_EQ(file.jobs[1].spec.container.user, "v");
  EXPECT_EQ(file.jobs[1].spec.container.environment, (StringMap{{"A", "lib"}, {"B", "own"}}));
  const ContainerSpec& db = file.jobs[2].spec.container;
  EXPECT_EQ(db.image, "postgres");
  EXPECT_EQ(db.mounts[0].volume, StandInName("p", "db/data"));
  EXPECT_THAT(file.warnings, IsEmpty());
}

}  // namespace
}  // namespace stele::fleet
