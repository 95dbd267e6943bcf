#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "src/fleet/agent/health_rules.h"
#include "src/fleet/engine/container_options.h"
#include "src/fleet/engine/docker_json.h"
#include "src/fleet/engine/image_store.h"
#include "src/fleet/engine/registry_auth.h"

namespace stele::fleet {
namespace {

TEST(FleetEngine, TheFenceRunsWhatTheImageWouldHaveRun) {
  const Json image = Json::parse(R"({"Config":{"Entrypoint":["entry"],"Cmd":["default"]}})");
  const auto command = [&](std::optional<Strings> entrypoint, Strings arguments) {
    Assignment assignment = {"h1", "a-1-1", "a", 1, 1, {"a"}};
    assignment.container.exclusive = true;
    assignment.container.entrypoint = std::move(entrypoint);
    assignment.container.command = std::move(arguments);
    const Json body = CreateBody(assignment, {.fence_directory = "/f"}, {image});
    EXPECT_EQ(JsonText(body["Entrypoint"]), R"(["/.stele/stele-fence","/.stele/a-1-1.deadline"])");
    EXPECT_EQ(JsonText(body["HostConfig"]["Binds"]), R"(["/f:/.stele:ro,z"])");
    return body["Cmd"].get<Strings>();
  };
  EXPECT_EQ(command({}, {}), (Strings{"entry", "default"}));
  EXPECT_EQ(command({}, {"own"}), (Strings{"entry", "own"}));
  EXPECT_EQ(command(Strings{"other"}, {}), (Strings{"other"}));
  EXPECT_EQ(command(Strings(), {"own"}), (Strings{"own"}));
}

TEST(FleetEngine, TheImagesHealthCheckAppliesUnlessTheJobHasItsOwn) {
  const Json image = Json::parse(
      R"({"Config":{"Healthcheck":{"Test":["CMD-SHELL","up"],"Interval":5000000000,"Retries":7}}})");
  const auto check = [&](const HealthCheck& own) {
    const Assignment assignment = {"h1", "a-1-1", "a", 1, 1, {.image = "a", .health = own}};
    return ContainerOf(CreateBody(assignment, {}, {image}))->health;
  };
  EXPECT_EQ(check({.retries = 1}),
            (HealthCheck{
                .command = {"/bin/sh", "-c", "up"}, .interval = absl::Seconds(5), .retries = 1}));
  EXPECT_EQ(check({.command = {"own"}}), std::nullopt);
  EXPECT_EQ(check({.disabled = true}), std::nullopt);
}

TEST(FleetEngine, AnImagesVolumeIsMountedOnlyWhereNothingElseIs) {
  Assignment assignment = {"h1", "a-1-1", "a", 1, 1, {"a"}};
  assignment.container.mounts = {{Mount::Type::kVolume, "named", "/named"},
                                 {Mount::Type::kVolume, ".", "/own"}};
  assignment.image_volumes = {{"/db", "v1"}, {"/named", "v2"}, {"/old", "v3"}, {"/own", "v4"}};
  const Json image = Json::parse(R"({"Config":{"Volumes":{"/db/":{},"/named":{}}}})");
  EXPECT_EQ(CreateBody(assignment, {}, {image})["HostConfig"]["Binds"].get<Strings>(),
            (Strings{"stele.a.named:/named", "v1:/db", "v4:/own"}));
}

TEST(FleetEngine, LogsAreBoundedWithoutChangingTheEnginesDriver) {
  const auto logging = [](const EngineOptions& options, const char* driver) {
    Json host;
    AddLogging(options, driver, 100, host);
    return JsonText(host["LogConfig"]);
  };
  EXPECT_EQ(logging({}, "json-file"),
            R"({"Config":{"max-file":"2","max-size":"50"},"Type":"json-file"})");
  EXPECT_EQ(logging({}, ""), R"({"Config":{"max-size":"100"},"Type":""})");
  EXPECT_EQ(logging({}, "journald"), "null");
  EXPECT_EQ(logging({.log_options = {{"max-size", "1g"}}}, ""),
            R"({"Config":{"max-size":"1g"},"Type":""})");
}

TEST(FleetEngine, OnlySwarmsTemplatesAreFilled) {
  Assignment assignment = {"h1", "a-2-x", "a", 2, 1, {"a"}};
  assignment.container.environment = {
      {"A", "n{{.Task.Slot}}@{{ .Node.Hostname }} {{.Other}} {{{.Task.Slot}}} }}"}};
  EXPECT_EQ(WithTemplatesFilled(assignment), assignment);
  assignment.container.has_templates = true;
  EXPECT_EQ(WithTemplatesFilled(assignment).container.environment.at("A"),
            "n2@h1 {{.Other}} {2} }}");
}

TEST(FleetEngine, ALoginGoesOnlyToItsOwnRegistry) {
  const std::string file = R"({"auths":{"https://index.docker.io/v1/":{"auth":"aHViOnA6dw=="},
      "example.com":{"auth":"YWxsOnA="},"example.com/team":{"username":"team","password":"p"},"helped.example":{}}})";
  const auto user = [&](const std::string& image) {
    const absl::StatusOr<std::string> header = RegistryAuthOf(file, image);
    std::string json;
    if (!header.ok() || header->empty() || !absl::WebSafeBase64Unescape(*header, &json)) {
      return std::string(header.status().message());
    }
    return TextAt(Json::parse(json), "/username") + " " + TextAt(Json::parse(json), "/password");
  };
  EXPECT_EQ(user("nginx:1"), "hub p:w");
  EXPECT_EQ(user("example.com/teammate/a"), "all p");
  EXPECT_EQ(user("example.com/team/a@sha256:ab"), "team p");
  for (const char* other : {"example.com.evil.example/a", "example.com:5000/a", "localhost/a"}) {
    EXPECT_EQ(user(other), "");
  }
  EXPECT_EQ(user("helped.example/a"),
            "has no password for helped.example; log in again without a credential helper");
}

TEST(FleetEngine, UnusedImagesExpireByAgeAndByNumber) {
  const absl::Time now = absl::UnixEpoch();
  const auto hours = [&](double age) { return now - absl::Hours(age); };
  EXPECT_EQ(ExpiredImages({{"used", "a", now},
                           {"third", "a", hours(3)},
                           {"first", "a", hours(1)},
                           {"second", "a", hours(2)},
                           {"other", "b", hours(9)},
                           {"old", "c", hours(10)}},
                          absl::Hours(10), now),
            (Strings{"third", "old"}));
}

TEST(FleetEngine, FramesMayBeSplitAnywhere) {
  const std::string stream("\1\0\0\0\0\0\0\3abc\2\0\0\0\0\0\0\0\2\0\0\0\0\0\0\2de", 29);
  for (size_t split = 0; split <= stream.size(); ++split) {
    OutputFrames frames;
    const std::string first = frames.Take(stream.substr(0, split));
    EXPECT_EQ(first + frames.Take(stream.substr(split)), "abcde") << split;
  }
}

TEST(FleetEngine, ExitCodeZeroCountsOnlyIfTheLastRunEnded) {
  const auto code = [](const char* finished_at, int64_t booted_at, int reported = 0) {
    const Json state = {{"ExitCode", reported},
                        {"StartedAt", "1970-01-01T01:01:00.5+01:00"},
                        {"FinishedAt", finished_at}};
    return ExitCodeOf({{"State", state}}, absl::FromUnixSeconds(booted_at));
  };
  EXPECT_EQ(code("1970-01-01T00:01:01Z", 100), 0);
  EXPECT_EQ(code("0001-01-01T00:00:00Z", 0), 255);
  EXPECT_EQ(code("0001-01-01T00:00:00Z", 0, 7), 7);
  EXPECT_EQ(code("", 100), 0);
  // The end of the run before a restart.
  EXPECT_EQ(code("1970-01-01T00:00:59.5Z", 100), 255);
  EXPECT_EQ(code("1970-01-01T00:00:30Z", 0), 255);
  // A command that ended before podman had noted its start.
  EXPECT_EQ(code("1970-01-01T00:00:59.5Z", 0), 0);
  EXPECT_EQ(code("1970-01-01T00:01:00.49Z", 100), 0);
}

TEST(FleetEngine, TheApiVersionIsThePreferredOneOrTheEnginesOldest) {
  EXPECT_EQ(ChooseApiVersion({{"MinAPIVersion", "1.24"}}), 41);
  EXPECT_EQ(ChooseApiVersion({{"MinAPIVersion", "1.44"}}), 44);
  EXPECT_EQ(ChooseApiVersion(Json::parse("not JSON", nullptr, false)), 41);
}

TEST(FleetEngine, APullErrorIsFoundInEitherField) {
  EXPECT_EQ(PullErrorOf(Json::parse(R"({"errorDetail":{"message":"denied"}})")), "denied");
  EXPECT_EQ(PullErrorOf(Json::parse(R"({"error":"denied"})")), "denied");
  EXPECT_EQ(PullErrorOf(Json::parse(R"({"status":"done"})")), "");
}

TEST(FleetHealth, OnlyFailuresInARowCountAndNotThoseOfTheEngine) {
  Health health(HealthRulesOf({.image = "a", .health = {.command = {"check"}, .retries = 2}}), {});
  const auto after = [&](const absl::Status& result, int seconds) {
    health.EndCheck(result, absl::Seconds(seconds));
    return health.verdict();
  };
  const absl::Status failed = absl::UnknownError("no");
  for (const int second : {1, 2, 59}) EXPECT_EQ(after(failed, second), Health::Verdict::kStarting);
  for (const absl::Status& result :
       {absl::OkStatus(), failed, absl::OkStatus(), failed, absl::UnavailableError("")}) {
    EXPECT_EQ(after(result, 100), Health::Verdict::kReady);
  }
  EXPECT_EQ(after(failed, 200), Health::Verdict::kFailing);
}

}  // namespace
}  // namespace stele::fleet
