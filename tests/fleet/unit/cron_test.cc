#include "src/fleet/model/cron.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace stele::fleet {
namespace {

std::string Next(const std::string& schedule, const std::string& after) {
  constexpr char kFormat[] = "%Y-%m-%d %H:%M";
  absl::Time time;
  EXPECT_TRUE(absl::ParseTime(kFormat, after, &time, nullptr));
  const absl::StatusOr<absl::Time> next = NextRun(schedule, time);
  return next.ok() ? absl::FormatTime(kFormat, *next, absl::UTCTimeZone())
                   : std::string(next.status().message());
}

TEST(FleetCron, FollowsCrontab) {
  const std::vector<std::pair<const char*, const char*>> rows = {
      {"* * * * *", "2026-12-24 12:01"},
      {"0 12 * * *", "2026-12-25 12:00"},
      {"*/25 * * * *", "2026-12-24 12:25"},
      {"5/20 9-17/4 * * *", "2026-12-24 13:05"},
      {" 30\t3  * * MON-fri", "2026-12-25 03:30"},
      {"0 0 * * 7", "2026-12-27 00:00"},
      {"0 0 * * sat-sun", "2026-12-26 00:00"},
      {"0 0 1,15 feb *", "2027-02-01 00:00"},
      {"0 0 31 * mon", "2026-12-28 00:00"},
      {"0 0 */2 * mon", "2027-01-11 00:00"},
      {"0 0 29 2 *", "2028-02-29 00:00"},
      {"@weekly", "2026-12-27 00:00"},
      {"CRON_TZ=Europe/Berlin @daily", "2026-12-24 23:00"}};
  for (const auto& [schedule, next] : rows) {
    EXPECT_EQ(Next(schedule, "2026-12-24 12:00"), next) << schedule;
  }
}

TEST(FleetCron, AChangeOfTheClocksNeitherDropsNorDoublesADailyRun) {
  const std::string daily = "TZ=Europe/Berlin 30 2 * * *";
  EXPECT_EQ(Next(daily, "2026-03-28 12:00"), "2026-03-29 01:00");
  EXPECT_EQ(Next(daily, "2026-10-24 12:00"), "2026-10-25 00:30");
  EXPECT_EQ(Next(daily, "2026-10-25 00:30"), "2026-10-26 01:30");
  EXPECT_EQ(Next("TZ=Europe/Berlin 30 * * * *", "2026-10-25 00:30"), "2026-10-25 01:30");
}

TEST(FleetCron, AnErrorNamesTheField) {
  const std::vector<std::pair<const char*, const char*>> rows = {
      {"", "five fields"},           {"0 0 3 * * *", "five fields"},
      {"60 * * * *", "a minute"},    {"*/0 * * * *", "a minute"},
      {"0 5-1 * * *", "hour"},       {"0 0 * anf *", "a month"},
      {"0 0 30 2 *", "never comes"}, {"TZ=/etc/passwd @daily", "time zone"}};
  for (const auto& [schedule, error] : rows) {
    EXPECT_THAT(Next(schedule, "2026-12-24 12:00"), testing::HasSubstr(error)) << schedule;
  }
}

}  // namespace
}  // namespace stele::fleet
