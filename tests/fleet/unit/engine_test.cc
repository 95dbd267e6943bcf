#include <gtest/gtest.h>

#include "src/fleet/agent/health.h"
#include "src/fleet/engine/docker_json.h"

namespace stele::fleet {
namespace {

TEST(FleetEngine, TheFenceRunsWhatTheImageWouldHaveRun) {
  const Json image = Json::parse(R"({"Config":{"Entrypoint":["entry"],"Cmd":["default"]}})");
  const auto command = [&](std::optional<Words> entrypoint, Words arguments) {
    Assignment assignment = {"h1", "a-1-1", "a", 1, 1, {"a"}};
    assignment.container.exclusive = true;
    assignment.container.entrypoint = std::move(entrypoint);
    assignment.container.command = std::move(arguments);
    const Json body = CreateBody(assignment, {.fence_directory = "/f"}, image);
    EXPECT_EQ(JsonText(body["Entrypoint"]), R"(["/.stele/stele-fence","/.stele/a-1-1.deadline"])");
    EXPECT_EQ(JsonText(body["HostConfig"]["Binds"]), R"(["/f:/.stele:ro,z"])");
    return body["Cmd"].get<Words>();
  };
  EXPECT_EQ(command({}, {}), (Words{"entry", "default"}));
  EXPECT_EQ(command({}, {"own"}), (Words{"entry", "own"}));
  EXPECT_EQ(command(Words{"other"}, {}), (Words{"other"}));
  EXPECT_EQ(command(Words(), {"own"}), (Words{"own"}));
}

TEST(FleetEngine, FramesMayBeSplitAnywhere) {
  const std::string stream("\1\0\0\0\0\0\0\3abc\2\0\0\0\0\0\0\0\2\0\0\0\0\0\0\2de", 29);
  for (size_t split = 0; split <= stream.size(); ++split) {
    OutputFrames frames;
    const std::string first = frames.Take(stream.substr(0, split));
    EXPECT_EQ(first + frames.Take(stream.substr(split)), "abcde") << split;
  }
}

TEST(FleetHealth, OnlyFailuresInARowCountAndNotThoseOfTheEngine) {
  Health health({.image = "a", .health = {.command = {"check"}, .retries = 2}}, {});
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
