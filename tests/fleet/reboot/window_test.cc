#include "src/fleet/reboot/window.h"

#include <gtest/gtest.h>

namespace stele::fleet::reboot {
namespace {

absl::Time Utc(int month, int day, int hour, int minute = 0) {
  return absl::FromCivil(absl::CivilMinute(2026, month, day, hour, minute), absl::UTCTimeZone());
}

// 2026-01-05 is a Monday.
TEST(RebootWindowTest, OpensOnItsDaysAndRunsPastMidnight) {
  const Schedule schedule = Schedule::Parse({"Sat-Sunday, tue 22:00-02:00"}, "UTC").value();
  EXPECT_FALSE(schedule.IsOpen(Utc(1, 4, 21, 59)));
  EXPECT_TRUE(schedule.IsOpen(Utc(1, 4, 22)));
  EXPECT_TRUE(schedule.IsOpen(Utc(1, 5, 1, 59)));
  EXPECT_FALSE(schedule.IsOpen(Utc(1, 5, 2)));
  EXPECT_FALSE(schedule.IsOpen(Utc(1, 5, 23)));
  EXPECT_EQ(schedule.NextOpening(Utc(1, 5, 2)), "Tue 2026-01-06 22:00 UTC");
}

TEST(RebootWindowTest, WindowsAddUp) {
  const Schedule schedule = Schedule::Parse({"3:00-4:00", "Fri-Mon 00:00-24:00"}, "UTC").value();
  EXPECT_TRUE(schedule.IsOpen(Utc(1, 5, 23, 59)));
  EXPECT_FALSE(schedule.IsOpen(Utc(1, 6, 0)));
  EXPECT_TRUE(schedule.IsOpen(Utc(1, 7, 3)));
  EXPECT_TRUE(Schedule::Parse({}, "UTC")->IsOpen(absl::UnixEpoch()));
}

TEST(RebootWindowTest, FollowsDaylightSavingTime) {
  const Schedule schedule = Schedule::Parse({"Sun 02:00-03:00"}, "Europe/Berlin").value();
  EXPECT_TRUE(schedule.IsOpen(Utc(1, 4, 1)));
  EXPECT_TRUE(schedule.IsOpen(Utc(7, 5, 0)));
  EXPECT_FALSE(schedule.IsOpen(Utc(7, 5, 1)));
  // The hour is skipped on March 29 and repeated on October 25.
  EXPECT_EQ(schedule.NextOpening(Utc(3, 22, 2)), "Sun 2026-04-05 02:00 CEST");
  EXPECT_TRUE(schedule.IsOpen(Utc(10, 25, 0, 30)));
  EXPECT_TRUE(schedule.IsOpen(Utc(10, 25, 1, 30)));
}

TEST(RebootWindowTest, RefusesWhatItCannotRead) {
  for (const char* window : {"", "Mon", "02:00", "2-4", "02:00-02:00", "S 02:00-03:00",
                             "02:60-04:00", "24:00-01:00", "23:00-24:01", "Mon, 02:00-03:00"}) {
    EXPECT_FALSE(Schedule::Parse({window}, "UTC").ok()) << window;
  }
  for (const char* zone : {"", "Mars/Olympus", "localtime", "/etc/localtime", "Europe/../UTC"}) {
    EXPECT_FALSE(Schedule::Parse({}, zone).ok()) << zone;
  }
}

}  // namespace
}  // namespace stele::fleet::reboot
