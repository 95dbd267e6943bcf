#include "src/features/backup/archive/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "src/features/backup/archive/losses.h"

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

TEST(CatalogTest, TheLatestStateIsTheLastThatWasPromised) {
  Catalog catalog = CatalogOf({10}, {{11, 20}});
  catalog.Add(NameOf(Promise{At(20), 12}));
  EXPECT_EQ(StartsText(catalog, {}), "10 ");
  catalog.Add(NameOf(Promise{At(30), 10}));
  EXPECT_EQ(catalog.Promised(), (Promise{At(30), 12}));
  EXPECT_THAT(StartsText(catalog, {}), HasSubstr("good point is revision 20 "));
}

TEST(Losses, AreWhatNoOtherRangeOfTheSameArchiveCovers) {
  const auto lost = [](const std::vector<std::pair<int, int>>& ranges) {
    std::vector<Loss> others = {MakeLoss("b", 1, 99)};
    for (const auto& [first, last] : ranges) others.push_back(MakeLoss("a", first, last));
    std::string text;
    for (const Loss& loss : Without({MakeLoss("a", 2, 20)}, others)) {
      text +=
          std::to_string(loss.first_revision()) + "-" + std::to_string(loss.last_revision()) + " ";
    }
    return text;
  };
  EXPECT_EQ(lost({{2, 9}, {10, 25}, {30, 31}}), "");
  EXPECT_EQ(lost({}), "2-20 ");
  EXPECT_EQ(lost({{4, 6}, {10, 15}}), "2-3 7-9 16-20 ");
  EXPECT_EQ(lost({{10, 15}, {1, 12}, {20, 20}}), "16-19 ");
  EXPECT_EQ(lost({{9, 5}}), "2-20 ") << "an empty range";
}

}  // namespace
}  // namespace stele::archive
