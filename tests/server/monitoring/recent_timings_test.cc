#include "src/server/monitoring/recent_timings.h"

#include <gtest/gtest.h>

namespace stele::server {
namespace {

class RecentTimingsTest : public ::testing::Test {
 protected:
  // Lets seconds pass, each with one sync unless `sync_ms` is 0.
  Timings Pass(int seconds, int sync_ms, int cpu_wait_ms = 0) {
    for (int i = 0; i < seconds; ++i) {
      if (sync_ms > 0) syncs_.Observe(absl::Milliseconds(sync_ms));
      totals_.at += absl::Seconds(1);
      totals_.threads[1].waiting += absl::Milliseconds(cpu_wait_ms);
      totals_.wal_syncs = syncs_.Read();
      totals_.round_trips[2] = pings_.Read();
      longest_ = recent_.Add(totals_);
    }
    return recent_.Get();
  }

  Histogram syncs_{kDiskSeconds};
  Histogram pings_{kRoundTripSeconds};
  TimingTotals totals_;
  RecentTimings recent_;
  absl::Duration longest_;
};

TEST_F(RecentTimingsTest, ASlowDiskShowsWhileItLasts) {
  Pass(100, 1);
  EXPECT_EQ(Pass(1, 300).wal_sync, absl::Milliseconds(1));
  EXPECT_EQ(longest_, absl::Milliseconds(256));
  EXPECT_EQ(Pass(5, 300).wal_sync, absl::Milliseconds(300));
  EXPECT_EQ(Pass(10, 0).wal_sync, absl::ZeroDuration());
  EXPECT_EQ(longest_, absl::ZeroDuration());
  EXPECT_EQ(Pass(1, 300).wal_sync, absl::Milliseconds(300));
}

TEST_F(RecentTimingsTest, ABurstOfCpuWaitDoesNotShow) {
  Pass(10, 0);
  EXPECT_EQ(Pass(2, 0, 750).cpu_wait, 0);
  EXPECT_EQ(Pass(4, 0, 750).cpu_wait, 0.75);
}

TEST_F(RecentTimingsTest, ASlowRoundTripNeedsTwoPings) {
  Pass(1, 0);
  pings_.Observe(0.25);
  EXPECT_TRUE(Pass(10, 0).round_trips.empty());
  pings_.Observe(0.5);
  EXPECT_EQ(Pass(10, 0).round_trips[2], absl::Milliseconds(250));
}

}  // namespace
}  // namespace stele::server
