// What of the full tier runs with every build: some seeds, whether a run can be repeated, the seeds
// that once found a bug of ours. CMakeLists.txt names the long runs.

#include "tests/sim/full/full_world.h"

#include <cstdint>

#include "gtest/gtest.h"
#include "tests/sim/full/full_mutants.h"
#include "tests/sim/full/mutant_hunt.h"
#include "tests/sim/schedule.h"
#include "tests/sim/shrink.h"

namespace stele::sim {

namespace {

FullRunOptions Options(std::uint64_t seed, Micros faulty_time) {
  FullRunOptions options;
  options.seed = seed;
  options.faulty_time = faulty_time;
  return options;
}

TEST(FullWorldTest, KeepsItsPromises) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    const FullRunResult result = RunFullSeed(Options(seed, 40 * kSecond));
    ASSERT_EQ(result.violation, "") << "seed " << seed << ": " << Describe(result.swarm);
    EXPECT_GT(result.judged, 0U);
  }
}

TEST(FullWorldTest, QuotaCountsEqualAScanAfterEveryCrashAndSnapshot) {
  std::uint64_t scans = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    FullRunOptions options = Options(seed, 40 * kSecond);
    options.has_quotas = true;
    const FullRunResult result = RunFullSeed(options);
    ASSERT_EQ(result.violation, "") << "seed " << seed << ": " << Describe(result.swarm);
    scans += result.quota_scans;
  }
  EXPECT_GT(scans, 60U);
}

// The members compress transactions once the first quota has raised their apply rule.
TEST(FullWorldTest, CompressedEntriesSurviveCrashesAndSnapshots) {
  std::uint64_t packed = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    FullRunOptions options = Options(seed, 20 * kSecond);
    options.has_quotas = true;
    options.full_swarm = DrawFullSwarm(seed);
    options.full_swarm->value_bytes_max = 1500;
    const FullRunResult result = RunFullSeed(options);
    ASSERT_EQ(result.violation, "") << "seed " << seed << ": " << Describe(result.swarm);
    packed += result.packed_txns;
  }
  EXPECT_GT(packed, 500U);
}

TEST(FullWorldTest, ShrinksAFailure) {
  RunOptions options = Options(0, 25 * kSecond);
  RunOptions replayed;
  {
    const Plant plant(Mutant("leases-not-loaded", storage::Mutation::kLeasesNotLoaded));
    do {
      ASSERT_LE(++options.seed, kFullMutantSeedsMax);
    } while (RunFullTier(options).violation.empty());
    const Shrunk shrunk = Shrink(RunFullTier, options, std::chrono::seconds(60));
    const RunResult last = RunFullTier(shrunk.options);
    EXPECT_LT(last.faults.size(), shrunk.faults_before);
    std::string error;
    replayed = ScheduleFromText(ScheduleText(shrunk.options, last, ""), &error).value_or(options);
    ASSERT_EQ(error, "");
    EXPECT_NE(RunFullTier(replayed).violation, "");
  }
  EXPECT_EQ(RunFullTier(replayed).violation, "");
}

TEST(FullWorldTest, IsAFunctionOfTheSeed) {
  for (const std::uint64_t seed : {3U, 14U, 15U, 92U}) {
    const FullRunResult first = RunFullSeed(Options(seed, 20 * kSecond));
    const FullRunResult second = RunFullSeed(Options(seed, 20 * kSecond));
    EXPECT_EQ(first.hash, second.hash) << "seed " << seed;
    EXPECT_EQ(first.events, second.events) << "seed " << seed;
    EXPECT_NE(first.hash, RunFullSeed(Options(seed + 1, 20 * kSecond)).hash);
  }
}

}  // namespace
}  // namespace stele::sim
