#include "src/server/monitoring/recent_timings.h"

#include <gtest/gtest.h>

#include <utility>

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
      totals_.threads[1].running += apply_runs_;
      totals_.store_threads[2].running += store_runs_;
      totals_.wal_syncs = syncs_.Read();
      totals_.round_trips[2] = pings_.Read();
      longest_ = recent_.Add(totals_);
    }
    return recent_.Get();
  }

  // From now on, a committed entry waits.
  void Stall(int sync_ms) {
    totals_.apply_thread = 1;
    Pass(10, sync_ms);
    ++totals_.commit_index;
    Pass(1, 0);
  }

  absl::Duration apply_runs_;  // in each second
  absl::Duration store_runs_;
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

TEST_F(RecentTimingsTest, ApplyIsBlockedAfterTwoSecondsWithoutWork) {
  apply_runs_ = absl::Microseconds(100);
  Stall(1);
  EXPECT_FALSE(Pass(1, 1).apply_is_blocked);
  EXPECT_TRUE(Pass(1, 1).apply_is_blocked);
  ++totals_.applied_index;
  EXPECT_FALSE(Pass(1, 1).apply_is_blocked);
}

TEST_F(RecentTimingsTest, ApplyIsNotBlockedWhileItOrTheStoreGetsSomeCpu) {
  Stall(1);
  apply_runs_ = absl::Milliseconds(10);
  EXPECT_FALSE(Pass(30, 1, 990).apply_is_blocked);
  std::swap(apply_runs_, store_runs_);
  const Timings timings = Pass(30, 1);
  EXPECT_FALSE(timings.apply_is_blocked);
  EXPECT_EQ(timings.apply_stall, absl::Seconds(60));
}

TEST_F(RecentTimingsTest, ApplyIsNotBlockedByAFewSlowSyncs) {
  Stall(1500);
  EXPECT_FALSE(Pass(7, 0).apply_is_blocked);
  EXPECT_TRUE(Pass(3, 0).apply_is_blocked);
}

TEST_F(RecentTimingsTest, AFlushStallsUntilItsThreadRuns) {
  EXPECT_EQ(Pass(10, 1).flush_stall, absl::ZeroDuration());
  totals_.is_flushing = true;
  EXPECT_EQ(Pass(8, 1).flush_stall, absl::Seconds(8));
  store_runs_ = absl::Microseconds(20);
  EXPECT_EQ(Pass(1, 1).flush_stall, absl::ZeroDuration());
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
