#include "src/base/text/time_text.h"

#include <gtest/gtest.h>

#include <string>

namespace stele::text {
namespace {

std::string DurationOf(const std::string& text) {
  const absl::StatusOr<absl::Duration> duration = ParseDuration(text);
  return duration.ok() ? absl::FormatDuration(*duration) : "refused";
}

// At 15:00 on 24 December 2026, an hour east of UTC.
std::string TimeOf(const std::string& text) {
  const absl::TimeZone zone = absl::FixedTimeZone(3600);
  const auto time = ParseTime(text, absl::FromCivil(absl::CivilHour(2026, 12, 24, 15), zone), zone);
  return time ? TimeText(*time, zone, /*with_offset=*/false) : "refused";
}

TEST(TimeTextTest, TakesDurationsAsPeopleTypeThem) {
  for (const char* text : {"1h", "1H", "1 hour", "1 HR", "60min", "60 minutes", "3600s", "+1h",
                           "0.5h30m", " 59m 60 secs ", "1\u00a0h"}) {
    EXPECT_EQ(DurationOf(text), "1h") << text;
  }
  EXPECT_EQ(DurationOf("1w"), "168h");
  EXPECT_EQ(DurationOf("1.5 days"), "36h");
  EXPECT_EQ(DurationOf("1d 2h30m"), "26h30m");
  EXPECT_EQ(DurationOf("1500\u00b5s"), "1.5ms");
  EXPECT_EQ(DurationOf("0"), "0");
}

TEST(TimeTextTest, RefusesDurationsThatItWouldHaveToGuess) {
  for (const char* text : {"", "2", "1h30", "-1s", "inf", "d", "1,5h", "1 month", "1y", "1..5s",
                           "yesterday", "1h ago", "99999999999999999999w"}) {
    EXPECT_EQ(DurationOf(text), "refused") << text;
  }
}

TEST(TimeTextTest, TakesTimesInWords) {
  EXPECT_EQ(TimeOf("2 days ago"), "2026-12-22 15:00:00");
  EXPECT_EQ(TimeOf("1 Hour Ago"), "2026-12-24 14:00:00");
  EXPECT_EQ(TimeOf("1w"), "2026-12-17 15:00:00");
  EXPECT_EQ(TimeOf("yesterday"), "2026-12-23 15:00:00");
  EXPECT_EQ(TimeOf("Yesterday 9:30"), "2026-12-23 09:30:00");
  for (const char* text : {"tomorrow", "yesterday noon", "in 2 days", "ago", "@", "@-1"}) {
    EXPECT_EQ(TimeOf(text), "refused") << text;
  }
}

}  // namespace
}  // namespace stele::text
