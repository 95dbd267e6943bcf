#include "src/storage/archive/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <string>

#include "src/storage/archive/losses.h"
#include "src/storage/archive/retention.h"

namespace stele::archive {
namespace {

using ::testing::HasSubstr;
using Kind = Point::Kind;

// Entry N has revision N and the time N * 1000.
Position At(std::uint64_t index) {
  return {index, static_cast<std::int64_t>(index) * 1000, static_cast<std::int64_t>(index)};
}

Catalog CatalogOf(const std::vector<std::uint64_t>& checkpoints,
                  const std::vector<std::pair<std::uint64_t, std::uint64_t>>& segments) {
  Catalog catalog;
  for (const std::uint64_t index : checkpoints) catalog.Add(NameOf(Checkpoint{At(index), 0}));
  for (const auto& [first, last] : segments) catalog.Add(NameOf(Segment{At(last), first}));
  return catalog;
}

std::string StartsText(const Catalog& catalog, Point point) {
  const absl::StatusOr<std::vector<Checkpoint>> starts = catalog.StartsFor(point);
  std::string text(starts.status().message());
  for (const Checkpoint& start : starts.value_or(std::vector<Checkpoint>())) {
    text += std::to_string(start.at.index) + " ";
  }
  return text;
}

TEST(CatalogTest, ForeignNamesAreIgnored) {
  Catalog catalog;
  for (const char* name : {"", "log/1-2-3-4", "checkpoints/1-2-3", "chunks/a", "notes.txt"}) {
    catalog.Add(name);
  }
  catalog.Add(NameOf(Segment{At(5), 1}) + ".tmp");
  EXPECT_TRUE(catalog.segments.empty() && catalog.checkpoints.empty() && catalog.chunks.empty());
}

TEST(CatalogTest, OverlappingSegmentsFormOneInterval) {
  const Catalog catalog = CatalogOf({10, 25}, {{11, 14}, {11, 20}, {15, 22}, {21, 30}});
  ASSERT_EQ(catalog.Intervals().size(), 1U);
  EXPECT_EQ(catalog.Intervals()[0].last, At(30));
  EXPECT_EQ(StartsText(catalog, {}), "25 10 ");
  EXPECT_EQ(StartsText(catalog, {Kind::kIndex, 25}), "25 10 ");
  EXPECT_EQ(StartsText(catalog, {Kind::kRevision, 25}), "10 ") << "the revision's own entry";
  EXPECT_EQ(StartsText(catalog, {Kind::kRevision, 10}), "10 ");
  EXPECT_EQ(StartsText(catalog, {Kind::kTime, 25'001}), "25 10 ");
}

TEST(CatalogTest, APointOutsideNamesItsNeighbours) {
  const Catalog catalog = CatalogOf({10, 40}, {{11, 20}, {31, 35}, {41, 50}, {61, 70}});
  EXPECT_EQ(catalog.Intervals().size(), 2U);
  EXPECT_THAT(StartsText(catalog, {Kind::kRevision, 9}), HasSubstr("begins at revision 10 "));
  EXPECT_THAT(StartsText(catalog, {Kind::kRevision, 33}), HasSubstr("good point is revision 20 "));
  EXPECT_THAT(StartsText(catalog, {Kind::kTime, 20'001}), HasSubstr("the next is revision 40 "));
  EXPECT_THAT(StartsText(catalog, {}), HasSubstr("good point is revision 50 "));
  EXPECT_EQ(StartsText(catalog, {Kind::kRevision, 45}), "40 ");
}

TEST(RetentionTest, ThePromisedIntervalStaysWhateverTheClockDoes) {
  std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable
  int expirations = 0;
  for (int round = 0; round < 500; ++round) {
    const auto keep_ms = static_cast<std::int64_t>(1000 + random() % 50'000);
    const std::uint64_t jump_at = random() % 150;
    Catalog catalog;
    for (std::uint64_t index = 1; index <= 100; ++index) {
      Position position = At(index);
      if (index >= jump_at) position.time_ms += 1'000'000'000;
      catalog.segments.insert({position, index});
      if (random() % 10 == 0) catalog.checkpoints.insert({position, 0});
    }
    const std::optional<Checkpoint> oldest = OldestNeeded(catalog, keep_ms);
    if (!oldest) continue;
    ++expirations;
    EXPECT_GE(At(100).time_ms - At(oldest->at.index).time_ms, keep_ms);
    const auto next = catalog.checkpoints.upper_bound(*oldest);
    if (next == catalog.checkpoints.end()) continue;
    EXPECT_LT(At(100).time_ms - At(next->at.index).time_ms, keep_ms + 1000) << "keeps too much";
  }
  EXPECT_GT(expirations, 400);
}

TEST(Losses, AreTheRetainedRevisionsOutsideAllIntervals) {
  const auto lost = [](const std::vector<Interval>& restorable, std::int64_t since_ms) {
    std::string text;
    for (const auto& loss : FindLosses({At(2), At(20)}, restorable, since_ms)) {
      text +=
          std::to_string(loss.first_revision()) + "-" + std::to_string(loss.last_revision()) + " ";
    }
    return text;
  };
  EXPECT_EQ(lost({{At(2), At(9)}, {At(10), At(25)}, {At(30), At(31)}}, 0), "");
  EXPECT_EQ(lost({}, 0), "2-20 ");
  EXPECT_EQ(lost({{At(4), At(6)}, {At(10), At(15)}}, 0), "2-3 7-9 16-20 ");
  EXPECT_EQ(lost({{At(4), At(6)}, {At(10), At(15)}}, At(10).time_ms), "16-20 ");
}

}  // namespace
}  // namespace stele::archive
