#include "src/fleet/compose/compose.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "tests/fleet/compose/compose_case.h"

namespace stele::fleet {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kEveryKey[] = R"(x-base: &base
  image: registry.example/app:${TAG:-1}
  user: "1000"
services:
  web:
    <<: *base
    pull_policy: always
    entrypoint: [/bin/app, 010]
    command: serve --title "two words"
    working_dir: /srv
    labels: [a=b=c, bare]
    ports:
      - 8000
      - 22:22
      - "127.0.0.1:9000-9001:7000-7001/udp"
      - {target: 443, published: "8443", host_ip: "::1", mode: host, name: tls}
    volumes:
      - /etc/ssl/:/ssl:ro,cached
      - {type: volume, source: data, target: /data}
      - {type: tmpfs, target: /cache}
    tmpfs: /run
    healthcheck: {test: curl -f localhost || exit 1, interval: 5s, timeout: 1s, retries: 2,
                  start_period: 1m}
    stop_grace_period: 1m30s
    stop_signal: SIGQUIT
    init: true
    read_only: yes
    cap_add: [NET_ADMIN]
    cap_drop: [ALL]
    privileged: "true"
    network_mode: host
    restart: "no"
    deploy:
      replicas: 3
      resources:
        limits: {cpus: '0.5', memory: 64M, pids: 10}
        reservations: {cpus: 0.25, memory: 32M}
      restart_policy: {condition: on-failure, delay: 5s, max_attempts: 4}
      placement:
        constraints: [node.labels.zone != a]
        preferences: [{spread: node.labels.rack}]
        max_replicas_per_node: 2
      update_config: {parallelism: 2, delay: 1s, monitor: 2s, order: stop-first,
                      failure_action: pause, max_failure_ratio: 0.3}
    x-stele: {duration: 2h, beside: Cache, not_beside: [db], exclusive: true, ready_timeout: 10s}
volumes:
  data:
)";

TEST_F(ComposeTest, AnImageAloneGivesTheDefaults) {
  const ComposeFile file = Accepted(kWeb);
  const ContainerSpec container = {
      .image = "nginx", .project = "p", .service = "web", .networks = {{"p_default", {"web"}}}};
  EXPECT_THAT(file.jobs, ElementsAre(JobRequest{
                             .name = "web", .spec = {container}, .kind = JobKind::kUndecided}));
  EXPECT_THAT(file.warnings, IsEmpty());
}

TEST_F(ComposeTest, ReadsEveryKey) {
  const ComposeFile file = Accepted(kEveryKey);
  EXPECT_THAT(file.warnings, IsEmpty());
  const JobRequest& job = file.jobs[0];
  const ContainerSpec expected = {
      .image = "registry.example/app:1",
      .pull = ContainerSpec::Pull::kAlways,
      .entrypoint = Strings{"/bin/app", "010"},
      .command = {"serve", "--title", "two words"},
      .labels = {{"a", "b=c"}, {"bare", ""}},
      .user = "1000",
      .working_dir = "/srv",
      .ports = {{8000},
                {22, 22},
                {7000, 9000, "udp", "127.0.0.1"},
                {7001, 9001, "udp", "127.0.0.1"},
                {443, 8443, "tcp", "::1", true}},
      .mounts = {{Mount::Type::kBind, "/etc/ssl", "/ssl", true},
                 {Mount::Type::kVolume, "data", "/data", false, "stele-p.data"},
                 {Mount::Type::kTmpfs, "", "/cache"},
                 {Mount::Type::kTmpfs, "", "/run"}},
      .limits = {64 << 20, 500},
      .reservations = {32 << 20, 250},
      .pids_limit = 10,
      .health = {.command = {"/bin/sh", "-c", "curl -f localhost || exit 1"},
                 .interval = absl::Seconds(5),
                 .timeout = absl::Seconds(1),
                 .start_period = absl::Minutes(1),
                 .retries = 2},
      .restart = {RestartPolicy::Condition::kOnFailure, absl::Seconds(5), 4},
      .ready_timeout = absl::Seconds(10),
      .stop_grace = absl::Seconds(90),
      .stop_signal = "SIGQUIT",
      .init = true,
      .read_only = true,
      .cap_drop = {"ALL"},
      .cap_add = {"NET_ADMIN"},
      .privileged = true,
      .host_network = true,
      .exclusive = true,
      .project = "p",
      .service = "web"};
  EXPECT_EQ(job.spec.container, expected);
  EXPECT_EQ(job.spec.placement,
            (Placement{{{"label.zone", "a", true}}, "label.rack", {"cache"}, {"db"}, 2}));
  EXPECT_EQ(job.spec.update,
            (UpdatePolicy{2, UpdatePolicy::Order::kStopFirst, UpdatePolicy::OnFailure::kPause,
                          absl::Seconds(2), absl::Seconds(1), 30}));
  EXPECT_EQ(job.count, 3);
  EXPECT_EQ(job.duration, absl::Hours(2));
}

TEST_F(ComposeTest, ReadsTheAlternativeForms) {
  EXPECT_EQ(Container("mem_limit: 1g\n    cpus: 2").limits, (Resources{1 << 30, 2000}));
  EXPECT_EQ(Container("pids_limit: -1").pids_limit, 0);
  EXPECT_EQ(Container("restart: no").restart.condition, RestartPolicy::Condition::kNever);
  EXPECT_EQ(Container("restart: on-failure:3").restart.max_attempts, 3);
  EXPECT_EQ(Container("deploy: {restart_policy: {condition: unless-stopped}}").restart,
            RestartPolicy());
  EXPECT_EQ(Container("entrypoint: ''").entrypoint, Strings());
  EXPECT_EQ(Container("entrypoint:").entrypoint, std::nullopt);
  EXPECT_THAT(Container("healthcheck: {test: [CMD, a, b]}").health.command, ElementsAre("a", "b"));
  EXPECT_TRUE(Container("healthcheck: {test: [NONE]}").health.disabled);
  EXPECT_TRUE(Container("healthcheck: {test: x, disable: true}").health.disabled);
  EXPECT_THAT(Container("expose: [80]").ports,
              ElementsAre(Port{.container = 80, .unpublished = true}));
  EXPECT_THAT(Container("expose: [80]\n    ports: [81]").ports, ElementsAre(Port{81}));
  EXPECT_EQ(Container("ports: [80]\n    x-stele: {health_http: /up}").health.http_path, "/up");
  EXPECT_EQ(Accepted(absl::StrCat(kWeb, "    scale: 0")).jobs[0].count, 0);
  EXPECT_TRUE(Accepted(absl::StrCat(kWeb, "    deploy: {mode: global}")).jobs[0].global);
}

TEST_F(ComposeTest, EnvironmentValuesStayAsTyped) {
  options_.environment = {{"CALLER", "c"}};
  EXPECT_EQ(
      Container("environment: {A: no, B: 010, C: 1e3, D: '', $E: 1.10, CALLER: , UNSET: }")
          .environment,
      (StringMap{
          {"A", "no"}, {"B", "010"}, {"C", "1e3"}, {"D", ""}, {"$E", "1.10"}, {"CALLER", "c"}}));
  EXPECT_EQ(Container("environment: [A=b=c, D=, CALLER, UNSET]").environment,
            (StringMap{{"A", "b=c"}, {"D", ""}, {"CALLER", "c"}}));
}

TEST_F(ComposeTest, SourcesOfVariablesHaveAnOrder) {
  Save(".env", "A=dotenv\r\nB=dotenv\r\n");
  Save("one.env", "X=one\nY=one\nZ=one\n");
  Save("two.env", "Y=\"$two\"\n");
  options_.environment = {{"A", "process"}};
  EXPECT_EQ(
      Container("env_file: [one.env, {path: two.env, format: raw}, {path: no, required: no}]\n"
                "    environment: {Z: $A $B}")
          .environment,
      (StringMap{{"X", "one"}, {"Y", "\"$two\""}, {"Z", "process dotenv"}}));
  options_.env_file = directory_ + "/one.env";
  EXPECT_EQ(Container("user: $X${B-}").user, "one");
  options_.env_file = directory_ + "/missing";
  EXPECT_THAT(Errors(kWeb), ElementsAre(HasSubstr("missing: cannot be read")));
}

TEST_F(ComposeTest, AVariableCannotAddStructure) {
  options_.environment = {{"V", "x\n    privileged: true"}};
  const ContainerSpec spec = Container("user: $V");
  EXPECT_EQ(spec.user, options_.environment["V"]);
  EXPECT_FALSE(spec.privileged);
}

TEST_F(ComposeTest, OwnKeysWinOverMergedOnes) {
  const ContainerSpec spec = Accepted(
                                 "x-a: &a {user: a, working_dir: /a}\n"
                                 "x-b: &b {working_dir: /b, image: b}\n"
                                 "services: {web: {user: own, <<: [*a, *b]}}\n")
                                 .jobs[0]
                                 .spec.container;
  EXPECT_THAT((Strings{spec.user, spec.working_dir, spec.image}), ElementsAre("own", "/a", "b"));
}

TEST_F(ComposeTest, AByteOrderMarkAndLineEndsDoNotMatter) {
  const std::string plain = kEveryKey;
  const std::vector<JobRequest> expected = Accepted(plain).jobs;
  for (const std::string& text :
       {"\xef\xbb\xbf" + plain, absl::StrReplaceAll(plain, {{"\n", "\r"}}),
        "---\n" + plain + "...\n---\n", "# caf\xe9\n" + plain,
        absl::StrReplaceAll(plain, {{"image: ", "image:\t"}})}) {
    EXPECT_EQ(Accepted(text).jobs, expected) << Quoted(text);
  }
}

TEST_F(ComposeTest, TabsAreAllowedWhereYamlAllowsThem) {
  EXPECT_THAT(JobNames("{\n\t\"services\": {\n\t\t\"web\": {\"image\": \"a\"}\n\t}\n}\n"),
              ElementsAre("web"));
  EXPECT_EQ(Container("user: |\n      a\n      \tb").user, "a\n\tb\n");
}

TEST_F(ComposeTest, DocumentsAddServices) {
  EXPECT_THAT(JobNames(absl::StrCat(kWeb, "---\nservices: {db: {image: b}}")),
              ElementsAre("web", "db"));
  EXPECT_THAT(Errors(absl::StrCat(kWeb, "---\n", kWeb)),
              ElementsAre(HasSubstr("c.yaml:6: services.web: job \"web\" is already defined")));
}

TEST_F(ComposeTest, ProfilesSelectServices) {
  const std::string text = absl::StrCat(kWeb, "  a: {image: a, profiles: [one]}\n",
                                        "  b: {image: b, profiles: [two], isolation: x}\n");
  EXPECT_THAT(JobNames(text), ElementsAre("web"));
  options_.environment = {{"COMPOSE_PROFILES", "one,other"}};
  EXPECT_THAT(JobNames(text), ElementsAre("web", "a"));
  options_.profiles = {"*"};
  EXPECT_THAT(Errors(text), ElementsAre(HasSubstr("services.b.isolation: not supported")));
}

TEST_F(ComposeTest, HarmlessKeysGiveWarnings) {
  const ComposeFile file = Accepted(R"(version: "3.8"
services:
  My.App:
    image: a
    build: .
    devices: []
    command: "a && b"
    x-other: 1
)");
  EXPECT_EQ(file.jobs[0].name, "my-app");
  EXPECT_TRUE(file.unbuilt.at("my-app")) << "`apply` warns of it";
  EXPECT_THAT(file.warnings,
              ElementsAre(HasSubstr(":1: version: ignored"), HasSubstr("are \"my-app\""),
                          HasSubstr("no shell runs this")));
}

TEST_F(ComposeTest, WhatWouldBeLostIsAnError) {
  const StringMap cases = {
      {"depends_on: [db]", "no active service \"db\""},
      {"depends_on: [b]\n  b: {image: a, depends_on: [web]}", "would wait for each other"},
      {R"(command: "a\u00a0b")", "no-break space"},
      {"x-steel: {}", "did you mean x-stele?"},
      {"volumes: [v:/v]\nvolumes: {v: {name: 'v{{.Task.Slot}}'}}", "remove the template"},
  };
  for (const auto& [keys, expected] : cases) {
    EXPECT_THAT(Errors(absl::StrCat(kWeb, "    ", keys)), ElementsAre(HasSubstr(expected)));
  }
  options_.profiles = {"typo"};
  EXPECT_THAT(Errors(kWeb), ElementsAre(HasSubstr("no service has the profile \"typo\"")));
}

TEST_F(ComposeTest, BuildIsReadOnlyWhenItIsUsed) {
  const std::string text = R"(services:
  web:
    platform: linux/arm64
    build: {context: app, dockerfile: Other, target: small, args: [A=1 2, FROM_CALLER, UNSET], ulimits: 1}
)";
  EXPECT_EQ(Accepted(text).jobs[0].spec.container.image, "p-web");
  EXPECT_FALSE(Accepted(text).unbuilt.at("web"));
  options_.builds = true;
  options_.environment = {{"FROM_CALLER", "x"}};
  EXPECT_THAT(Errors(text), ::testing::UnorderedElementsAre(HasSubstr("is not a directory"),
                                                            HasSubstr("ulimits: not supported")));
  Save("app/Other", "");
  const ComposeFile file = Accepted(absl::StrReplaceAll(text, {{", ulimits: 1", ""}}));
  ASSERT_EQ(file.builds.size(), 1U);
  EXPECT_EQ(file.builds[0].dockerfile, directory_ + "/app/Other");
  EXPECT_THAT(file.builds[0].flags, ElementsAre("--build-arg=A=1 2", "--build-arg=FROM_CALLER=x",
                                                "--target=small", "--platform=linux/arm64"));
}

TEST_F(ComposeTest, TheBuilderGetsASecretFromTheFileOfVariables) {
  const std::string text = R"(services: {web: {build: {secrets: [token]}}}
secrets: {token: {environment: TOKEN}}
)";
  options_.builds = true;
  EXPECT_THAT(Errors(text), ::testing::Contains(HasSubstr("is not set")));
  Save(".env", "TOKEN=hush\n");
  const ImageBuild build = Accepted(text).builds.at(0);
  EXPECT_THAT(build.flags, ElementsAre("--secret=id=token,env=TOKEN"));
  EXPECT_THAT(build.variables, ElementsAre("TOKEN=hush"));
}

TEST_F(ComposeTest, ReportsAllErrorsWithTheirLines) {
  EXPECT_THAT(
      Errors(R"(services:
  web:
    image: a
    enviroment: {A: b}
    volumes_from: [s]
    ports:
      - 80
      - eighty
    deploy:
      replica: 2
  db:
    user: a
models: [other]
)"),
      ElementsAre("c.yaml:4: services.web.enviroment: unknown key; did you mean environment?",
                  HasSubstr("c.yaml:5: services.web.volumes_from: not supported"),
                  HasSubstr("c.yaml:8: services.web.ports: \"eighty\" is not a port"),
                  HasSubstr("c.yaml:10: services.web.deploy.replica: unknown key; did you"),
                  HasSubstr("c.yaml:11: services.db: needs `image`"),
                  HasSubstr("c.yaml:13: models: not supported")));
}

TEST_F(ComposeTest, RefusesWhatWouldRunDifferently) {
  const StringMap cases = {
      {"    image: again", "c.yaml:4: key \"image\" is already in line 3"},
      {"\tuser: a", "c.yaml:4: invalid YAML: the line is indented with a tab"},
      {"    environment:\n    \tA: b", "indented with a tab"},
      {"    environment:\n    \xc2\xa0\xc2\xa0X: b", "no-break space"},
      {"    user: \"open\n    init: true", "quote above is never closed"},
      {"    user: a\x04\n    pid: host", "control character in line 4"},
      {"    user: caf\xe9", "must be UTF-8"},
      {"    labels: {a:\xc2\xa0x}", "the key has a no-break space"},
      {"    user: !other a", "tags are not supported"},
      {"    user: ${WHO:?say who}", "c.yaml:4: variable \"WHO\" is required: say who"},
      {"    environment:\n      - A: b", "must be NAME=VALUE"},
      {"    environment: {A: [b]}", "environment.A: must be one value"},
      {"    command: [a, null]", "empty or null"},
      {"    env_file: none.env", "cannot be read"},
      {"    volumes: [{type: volume, source: /etc, target: /a}]", "a name for type volume"},
      {"    volumes: [v:/v:fast]", "option \"fast\" is not supported"},
      {"    tmpfs: /run:bind", "option \"bind\" is not supported"},
      {"    network_mode: service:vpn", "share no namespace"},
      {"    pid: container:x", "share no namespace"},
      {"    secrets: [s]", "\"s\" is not defined"},
      {"    secrets: [s]\nsecrets: {s: {external: true}}", "give its value with `file`"},
      {"    secrets: [s]\nsecrets: {s: {file: none}}", "does not exist"},
      {"    secrets: [s]\nsecrets: {s: {environment: NONE}}", "is not set"},
      {"    extends: web", "in a circle"},
      {"    extends: none", "no service \"none\""},
      {"include: [c.yaml]", "in a circle"},
      {"    security_opt: [seccomp=./a.json]", "profile is not sent"},
      {"    x-stele: {schedule: daily}", "five fields"},
      {"    x-stele: {domains: [\"a b\"]}", "must be a host name"},
      {"    expose: [\"80:80\"]", "only container ports"},
      {"    healthcheck: {test: [curl, x]}", "[CMD, PROGRAM"},
      {"    stop_grace_period: 10", "with a unit"},
      {"    init: maybe", "true or false"},
      {"    scale: 2\n    deploy: {replicas: 3}", "differs from replicas in line 5"},
      {"    deploy: {mode: global, replicas: 3}", "a global job has no count"},
      {"    deploy: {x-stele: {duration: 1h}}", "belongs directly under a service"},
      {"    mem_limit: 64", "at least 6m"},
      {"  WEB: {image: a}", "already defined"},
      {"  db:", "services.db: is empty"},
      {R"(    "\e[2J": 1)", "web.\\x1b[2J: unknown key"},
  };
  for (const auto& [keys, expected] : cases) {
    EXPECT_THAT(Errors(absl::StrCat(kWeb, keys, "\n")), ElementsAre(HasSubstr(expected))) << keys;
  }
}

TEST_F(ComposeTest, BoundsItsInput) {
  std::string aliases = "x-0: &a0 [x, x]\n";
  for (int i = 1; i < 60; ++i) {
    absl::StrAppend(&aliases, "x-", i, ": &a", i, " [*a", i - 1, ", *a", i - 1, "]\n");
  }
  const StringMap cases = {{aliases, "too large"},
                           {"x: &a [*a]", "inside its anchor"},
                           {std::string(5000, '['), "nested more than"},
                           {std::string((1 << 20) + 1, '#'), "larger than 1 MiB"},
                           {",", "invalid YAML"},
                           {"", "has no services"}};
  for (const auto& [text, expected] : cases) {
    EXPECT_THAT(Errors(text), ElementsAre(HasSubstr(expected)));
  }
}

TEST_F(ComposeTest, ADamagedFileGivesValidJobsOrPrintableErrors) {
  const std::string syntax = "\n\t :-,[]{}&*!|>'\"#$\\?<0x\xff";
  std::mt19937 random(1);
  for (int run = 0; run < 300; ++run) {
    std::string text = kEveryKey;
    for (int i = 0; i <= run % 3; ++i) {
      const size_t at = random() % text.size();
      const size_t removed = random() % 4;
      text.replace(at, removed, 1, syntax[random() % syntax.size()]);
    }
    const absl::StatusOr<ComposeFile> file = Read(text);
    if (file.ok()) {
      for (const JobRequest& job : file->jobs) EXPECT_TRUE(Validate(job).ok()) << text;
    } else {
      const std::string message = absl::StrReplaceAll(file.status().message(), {{"\n", " "}});
      EXPECT_EQ(message, Printable(message));
      EXPECT_THAT(message, ::testing::StartsWith(options_.path));
    }
  }
}

}  // namespace
}  // namespace stele::fleet
