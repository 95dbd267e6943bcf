#include "src/stele/config/point.h"

#include <gtest/gtest.h>

#include <string>

namespace stele::client {
namespace {

// At 15:00 on 24 December 2026, an hour east of UTC.
std::string Parsed(const std::string& text) {
  const absl::TimeZone zone = absl::FixedTimeZone(3600);
  const absl::Time now = absl::FromCivil(absl::CivilHour(2026, 12, 24, 15), zone);
  const absl::StatusOr<Point> point = ParsePoint(text, now, zone);
  if (!point.ok()) return "refused";
  if (const auto* revision = std::get_if<std::int64_t>(&*point)) return std::to_string(*revision);
  return absl::FormatTime("%d %H:%M:%E*S", std::get<absl::Time>(*point), zone);
}

TEST(PointTest, TakesRevisionsAndTimesAgo) {
  EXPECT_EQ(Parsed(" 1042 "), "1042");
  EXPECT_EQ(Parsed("now"), "24 15:00:00");
  for (const char* text : {"10m", "10m ago", "-10m", "10 min", "600s"}) {
    EXPECT_EQ(Parsed(text), "24 14:50:00") << text;
  }
  EXPECT_EQ(Parsed("2d"), "22 15:00:00");
  EXPECT_EQ(Parsed("1d1h30m"), "23 13:30:00");
}

TEST(PointTest, TakesLocalTimesUnlessTheyNameAnOffset) {
  EXPECT_EQ(Parsed("2026-12-24 14:00"), "24 14:00:00");
  EXPECT_EQ(Parsed("2026-12-23"), "23 00:00:00");
  EXPECT_EQ(Parsed("2026-12-24T12:00:00.5Z"), "24 13:00:00.5");
  EXPECT_EQ(Parsed("2026-12-24 12:00 UTC"), "24 13:00:00");
  EXPECT_EQ(Parsed("2026-12-24T12:00+02:00"), "24 11:00:00");
  EXPECT_EQ(Parsed("14:00"), "24 14:00:00");
  EXPECT_EQ(Parsed("23:00"), "23 23:00:00");
}

TEST(PointTest, ASecondIncludesTheChangesThatAreShownWithIt) {
  EXPECT_EQ(Parsed("2026-12-24 14:00:05"), "24 14:00:05.999");
}

TEST(PointTest, AShownTimeMeansTheSameInAnotherZone) {
  const std::string shown = TimeText(1'798'120'805'000, absl::FixedTimeZone(-5 * 3600));
  EXPECT_EQ(shown, "2026-12-24 09:00:05-05:00");
  EXPECT_EQ(Parsed(shown), "24 15:00:05.999");
  EXPECT_EQ(Parsed("2026-12-24 09:00:05 -05:00"), "24 15:00:05.999");
  EXPECT_EQ(Parsed("@1798120805"), "24 15:00:05");
}

TEST(PointTest, RefusesWhatItWouldHaveToGuess) {
  for (const char* text : {"", "0", "-3", "tomorrow", "inf", "infinite-past", "24.12.2026",
                           "2026-13-01", "2026-02-30", "25:00", "1y", "d"}) {
    EXPECT_EQ(Parsed(text), "refused") << text;
  }
}

}  // namespace
}  // namespace stele::client
