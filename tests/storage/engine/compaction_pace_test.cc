#include "src/storage/engine/compaction_pace.h"

#include <gtest/gtest.h>

#include <vector>

namespace stele::storage {
namespace {

TEST(CompactionPaceTest, FollowsTheLatency) {
  struct Phase {
    int seconds;
    int latency_ms;
  };
  struct Case {
    const char* name;
    std::vector<Phase> phases;
    int slowdown;
  };
  const std::vector<Case> cases = {
      {"idle", {{10, 0}}, 1},
      {"slower, but harmless", {{100, 1}, {5, 12}}, 1},
      {"one slow second", {{100, 1}, {1, 40}}, 3},
      {"requests suffer", {{100, 1}, {30, 40}}, 4},
      {"recovers in steps", {{5, 40}, {3, 1}}, 3},
      {"has recovered", {{5, 40}, {9, 1}}, 1},
      {"a disk that is always slow", {{240, 300}}, 1},
      {"that disk gets worse", {{600, 300}, {2, 900}}, 4},
      {"one hang does not become the usual", {{1, 8000}, {20, 1}, {2, 40}}, 4},
  };
  for (const Case& each : cases) {
    CompactionPace pace;
    int slowdown = 0;
    for (const auto& [seconds, latency_ms] : each.phases) {
      for (int i = 0; i < seconds; ++i) slowdown = pace.Next(absl::Milliseconds(latency_ms));
    }
    EXPECT_EQ(slowdown, each.slowdown) << each.name;
  }
}

TEST(CompactionPaceTest, TheRateKeepsUpWithFlushes) {
  EXPECT_EQ(CompactionRate(128, 1, 0), 128);
  EXPECT_EQ(CompactionRate(128, 2, 0), 32);
  EXPECT_EQ(CompactionRate(128, 4, 0), 8);
  EXPECT_EQ(CompactionRate(128, 4, 10), 40);
  EXPECT_EQ(CompactionRate(128, 4, 100), 128);
}

}  // namespace
}  // namespace stele::storage
