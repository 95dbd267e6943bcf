#include "src/features/backup/archive/lineage.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "src/features/backup/archive/time_search.h"

namespace stele::archive {
namespace {

std::string IdOf(char digit) { return digit == 0 ? "" : std::string(16, digit); }

struct Child {
  char parent;
  Origin::Cause cause;
  char outlived_by = 0;
  char disputed_by = 0;
};

// The archives are a, b, c and so on. Returns the first letter of each one's standing.
std::string StandingsOf(std::vector<Child> children, const std::vector<std::string>& marks = {}) {
  children.insert(children.begin(), {0, Origin::FIRST});
  Lineage lineage;
  char digit = 'a';
  for (const Child& child : children) {
    Origin origin;
    origin.set_generation(digit);
    origin.set_id(IdOf(digit++));
    origin.set_family(IdOf('a'));
    origin.set_parent(IdOf(child.parent));
    origin.set_cause(child.cause);
    lineage.Add(NameOf(origin));
    lineage.Add(NameOf(Objection::kOutlived, origin.id(), IdOf(child.outlived_by)));
    lineage.Add(NameOf(Objection::kDisputed, origin.id(), IdOf(child.disputed_by)));
    EXPECT_EQ(lineage.origins[origin.id()].SerializeAsString(), origin.SerializeAsString());
  }
  for (const std::string& name : marks) lineage.Add(name);
  std::string letters;
  for (const auto& [id, standing] : lineage.Standings()) letters += Describe(standing)[0];
  return letters;
}

TEST(LineageTest, ProductionIsTheLastSuccessorThatNobodyObjectsTo) {
  EXPECT_EQ(StandingsOf({}), "p");
  EXPECT_EQ(StandingsOf({{'a', Origin::RESTORED}, {'a', Origin::RESTORED}}), "ssp");
  EXPECT_EQ(StandingsOf({{'a', Origin::FORCED}, {'b', Origin::RENEWED}}), "ssp");
  EXPECT_EQ(StandingsOf({{'a', Origin::RESTORED, 'a'}, {'a', Origin::RENEWED, 'b'}}), "scp");
  EXPECT_EQ(StandingsOf({{'a', Origin::COPIED}, {'b', Origin::FORCED}}), "pcc");
  EXPECT_EQ(StandingsOf({{'a', Origin::COPIED}, {'b', Origin::TAKEN_OVER, 'a'}}), "scp");
  EXPECT_EQ(StandingsOf({{'a', Origin::DIVERGED}}), "dd");
  EXPECT_EQ(StandingsOf({{'a', Origin::RESTORED, 0, 'a'}, {'b', Origin::RENEWED}}), "dsd");
  EXPECT_EQ(StandingsOf({{'a', Origin::RESTORED}, {'a', Origin::MOVED}}), "sdd");
}

TEST(LineageTest, AnArchiveThatWasLeftOrHadTwoWritersIsNotProductions) {
  const std::string left = DepartureName(IdOf('a'));
  const std::string split = SplitName(IdOf('a'), 7);
  EXPECT_EQ(StandingsOf({}, {left}), "s");
  EXPECT_EQ(StandingsOf({}, {split}), "d");
  EXPECT_EQ(StandingsOf({}, {SplitName(IdOf('b'), 7)}), "p");
  EXPECT_EQ(StandingsOf({{'a', Origin::TAKEN_OVER}}, {left, split}), "sp");
  EXPECT_EQ(StandingsOf({{'a', Origin::DIVERGED}}, {left}), "dd");

  Lineage lineage;
  for (const std::uint64_t index : {100U, 9U, 20U}) lineage.Add(SplitName(IdOf('a'), index));
  EXPECT_EQ(lineage.SplitIndex(IdOf('a')), 9U);
}

// -1 if the time is refused.
int MarksBeforeSecond(const std::vector<std::int64_t>& seconds, std::int64_t second) {
  std::vector<Position> marks(seconds.size());
  for (std::size_t i = 0; i < marks.size(); ++i) marks[i] = {i, seconds[i] * 1000, 0};
  const absl::StatusOr<std::size_t> count = MarksBefore(marks, second * 1000);
  return count.ok() ? static_cast<int>(*count) : -1;
}

TEST(TimeSearchTest, AJumpOverATimeDoesNotCount) {
  EXPECT_EQ(MarksBeforeSecond({10, 20, 9000}, 5), 0);
  EXPECT_EQ(MarksBeforeSecond({10, 20, 9000}, 500), 2);
  EXPECT_EQ(MarksBeforeSecond({10, 20, 9000}, 9001), 3);
  const std::vector<std::int64_t> ahead = {10, 20, 7230, 7240, 50, 60};
  EXPECT_EQ(MarksBeforeSecond(ahead, 15), 1);
  EXPECT_EQ(MarksBeforeSecond(ahead, 35), -1) << "while the clock was wrong";
  EXPECT_EQ(MarksBeforeSecond(ahead, 55), 5);
  EXPECT_EQ(MarksBeforeSecond(ahead, 65), -1) << "after the end";
  const std::vector<std::int64_t> behind = {7210, 7220, 30, 40, 7250, 7260};
  EXPECT_EQ(MarksBeforeSecond(behind, 500), -1) << "before the archive";
  EXPECT_EQ(MarksBeforeSecond(behind, 7215), 1);
  EXPECT_EQ(MarksBeforeSecond(behind, 7235), -1) << "while the clock was wrong";
  EXPECT_EQ(MarksBeforeSecond(behind, 7255), 5);
  EXPECT_EQ(MarksBeforeSecond({10, 20, 30, 12, 22}, 15), -1) << "the clock showed it twice";
}

}  // namespace
}  // namespace stele::archive
