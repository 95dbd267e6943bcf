// The simulator itself: a run is a function of the seed, a schedule repeats it, a failing one is
// made smaller, and the seeds and schedules that once found a bug are judged again.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <string>

#include "gtest/gtest.h"
#include "tests/paths.h"
#include "tests/sim/raft_tier.h"
#include "tests/sim/schedule.h"
#include "tests/sim/shrink.h"

namespace stele::sim {
namespace {

RunOptions Options(std::uint64_t seed, Micros faulty_time) {
  RunOptions options;
  options.seed = seed;
  options.faulty_time = faulty_time;
  return options;
}

std::uint64_t Count(const RunResult& result, Mark mark) {
  return result.counts[static_cast<std::size_t>(mark)];
}

TEST(WorldTest, IsAFunctionOfTheSeed) {
  for (const std::uint64_t seed : {3U, 14U, 15U, 92U, 65U, 35U, 89U, 79U}) {
    const RunResult first = RunSeed(Options(seed, 40 * kSecond));
    const RunResult second = RunSeed(Options(seed, 40 * kSecond));
    EXPECT_EQ(first.violation, "") << "seed " << seed;
    EXPECT_EQ(first.hash, second.hash) << "seed " << seed;
    EXPECT_EQ(first.events, second.events) << "seed " << seed;
    EXPECT_NE(first.hash, RunSeed(Options(seed + 1, 40 * kSecond)).hash);
  }
}

// A faultless world is no place for lost requests.
TEST(WorldTest, ServesEverybodyWhenNothingFails) {
  std::uint64_t seen = 0;
  for (std::uint64_t seed = 1; seen < 3 && seed < 400; ++seed) {
    RunOptions options = Options(seed, 20 * kSecond);
    options.members = 3;
    options.swarm = DrawSwarm(seed, 3);
    // A leader that accepts next to nothing drops what others forward to it.
    if (options.swarm->harshness != 0 || options.swarm->uncommitted_bytes < 1'000'000) continue;
    options.swarm->conf_every = 0;
    ++seen;
    const RunResult result = RunSeed(options);
    EXPECT_EQ(result.violation, "");
    EXPECT_EQ(Count(result, Mark::kWriteUnknown), 0U) << "seed " << seed;
    EXPECT_EQ(Count(result, Mark::kReadFailed), 0U) << "seed " << seed;
    EXPECT_EQ(Count(result, Mark::kLeader), 1U) << "seed " << seed;
    EXPECT_GT(Count(result, Mark::kWriteAcked), 0U) << "seed " << seed;
  }
  EXPECT_EQ(seen, 3U);
}

// Seeds that found a bug once. 871: one pass took a snapshot from the leader and then a request to
// release the log up to an index before it, whose config the core had just forgotten.
TEST(WorldTest, StillPassesSeedsThatFailedOnce) {
  for (const std::uint64_t seed : {871U}) {
    const RunResult result = RunSeed(Options(seed, 60 * kSecond));
    EXPECT_EQ(result.violation, "") << "seed " << seed << ": " << Describe(result.swarm);
  }
}

TEST(WorldTest, ReplacesALeaderWhoseDiskStalls) {
  RunOptions options = Options(7, 20 * kSecond);
  options.swarm.emplace();
  options.swarm->tick = 40 * kMillisecond;
  options.swarm->heartbeat_ticks = 1;
  options.swarm->election_ticks = 5;
  options.swarm->drift_ppm.assign(kMachinesMax, 0);
  options.swarm->delay_min = 200;
  options.swarm->sync_mean = 200;
  options.swarm->segment_bytes = 65'536;
  options.swarm->append_bytes = 4096;
  options.swarm->inflight_appends = 8;
  options.swarm->applying_bytes = 1 << 20;
  options.swarm->uncommitted_bytes = 1 << 20;
  options.swarm->snapshot_count = 1000;
  options.swarm->flush_every = 100;
  options.swarm->apply_mean = 200;
  options.swarm->operation_every = 20'000;
  options.faults.emplace();
  for (std::uint64_t member = 1; member <= 3; ++member) {
    // One after the other, so that the leader is among them; each for 4 s.
    const auto at = static_cast<Micros>(3 + 5 * (member - 1)) * kSecond;
    Fault fault{.at = at, .kind = Fault::Kind::kStall, .member = raft::NodeId{member}};
    fault.until = at + 4 * kSecond;
    options.faults->push_back(fault);
  }
  const RunResult result = RunSeed(options);  // in which progress is demanded all the time
  EXPECT_EQ(result.violation, "");
  EXPECT_EQ(Count(result, Mark::kStalledSync), 3U);
  EXPECT_GE(Count(result, Mark::kLeader), 2U);
  EXPECT_GT(Count(result, Mark::kSteadyMajority), 0U);
  EXPECT_GT(Count(result, Mark::kStalledLeaderReplaced), 0U);
}

TEST(ScheduleTest, RepeatsARun) {
  for (const std::uint64_t seed : {5U, 8U, 12U, 21U}) {
    const RunOptions drawn = Options(seed, 30 * kSecond);
    const RunResult first = RunSeed(drawn);
    std::string error;
    const std::optional<RunOptions> written =
        ScheduleFromText(ScheduleText(drawn, first, "two\nlines"), &error);
    ASSERT_TRUE(written.has_value()) << error;
    const RunResult second = RunSeed(*written);
    EXPECT_EQ(Describe(second.swarm), Describe(first.swarm));
    EXPECT_EQ(second.faults, first.faults) << "seed " << seed;
    EXPECT_EQ(second.hash, RunSeed(*written).hash);
    EXPECT_EQ(Count(second, Mark::kCommitted), Count(first, Mark::kCommitted)) << "seed " << seed;
  }
}

TEST(ScheduleTest, RefusesWhatItDoesNotUnderstand) {
  std::string error;
  EXPECT_FALSE(ScheduleFromText("seed 1\n", &error));
  EXPECT_FALSE(ScheduleFromText("seed x\n", &error));
  EXPECT_EQ(error, "cannot read the line: seed x");
  EXPECT_FALSE(FaultFromText("1.0 explode member=1"));
  EXPECT_FALSE(FaultFromText("1.0 crash member=0"));
  EXPECT_FALSE(FaultFromText("1.0 block links=1-2"));
  const std::string conf = "1.500000 conf voters=1,2 learners=3 mode=joint";
  EXPECT_EQ(ToText(*FaultFromText(conf)), conf);
}

TEST(ShrinkTest, LeavesWhatMatters) {
  RunOptions options = Options(0, 30 * kSecond);
  options.bug = *FindPlantedBug("ack-before-persist");
  std::string violation;
  while (violation.empty() && options.seed < 500) {
    ++options.seed;
    violation = RunSeed(options).violation;
  }
  ASSERT_NE(violation, "");
  const Shrunk shrunk = Shrink(RunSeed, options, std::chrono::seconds(20));
  ASSERT_TRUE(shrunk.options.faults.has_value());
  EXPECT_LT(shrunk.options.faults->size(), std::max<std::size_t>(shrunk.faults_before, 2));
  EXPECT_NE(RunSeed(shrunk.options).violation, "");
  RunOptions sound = shrunk.options;
  sound.bug = PlantedBug::kNone;
  EXPECT_EQ(RunSeed(sound).violation, "");
}

// Each schedule names the bug that it finds, or none when the bug was ours and is gone.
TEST(RegressTest, SchedulesFindTheirBugs) {
  std::size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(SourcePath("/tests/regress"))) {
    if (entry.path().extension() != ".repro") continue;
    SCOPED_TRACE(entry.path().filename().string());
    std::ifstream file(entry.path());
    std::stringstream text;
    text << file.rdbuf();
    std::string error;
    std::optional<RunOptions> options = ScheduleFromText(text.str(), &error);
    ASSERT_TRUE(options.has_value()) << error;
    ++count;
    if (raft::kCanPlantBugs && options->bug.name != PlantedBug::kNone.name) {
      EXPECT_NE(RunSeed(*options).violation, "");
    }
    options->bug = PlantedBug::kNone;
    EXPECT_EQ(RunSeed(*options).violation, "");
  }
  EXPECT_GE(count, 2U);
}

}  // namespace
}  // namespace stele::sim
