#include "src/features/backup/archive/retention.h"

#include <gtest/gtest.h>

#include <random>

namespace stele::archive {
namespace {

// Entry N was written at the true time N * 1000.
std::int64_t TrueTimeMs(std::uint64_t index) { return static_cast<std::int64_t>(index) * 1000; }

TEST(RetentionTest, ThePromisedIntervalStaysWhateverTheClockDoes) {
  std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable
  int expirations = 0;
  for (int round = 0; round < 500; ++round) {
    const auto keep_ms = static_cast<std::int64_t>(1000 + random() % 50'000);
    const std::uint64_t jump_at = random() % 150;
    Catalog catalog;
    for (std::uint64_t index = 1; index <= 100; ++index) {
      Position position{index, TrueTimeMs(index), static_cast<std::int64_t>(index)};
      if (index >= jump_at) position.time_ms += 1'000'000'000;
      catalog.segments.insert({position, index});
      if (random() % 10 == 0) catalog.checkpoints.insert({position, 0});
    }
    const std::optional<Checkpoint> oldest = OldestNeeded(catalog, keep_ms);
    if (!oldest) continue;
    ++expirations;
    EXPECT_GE(TrueTimeMs(100) - TrueTimeMs(oldest->at.index), keep_ms);
    const auto next = catalog.checkpoints.upper_bound(*oldest);
    if (next == catalog.checkpoints.end()) continue;
    EXPECT_LT(TrueTimeMs(100) - TrueTimeMs(next->at.index), keep_ms + 1000) << "keeps too much";
  }
  EXPECT_GT(expirations, 400);
}

}  // namespace
}  // namespace stele::archive
