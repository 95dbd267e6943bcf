#include "src/server/watch/watch_pressure.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/server/watch/hub_fixture.h"

namespace stele::server {
namespace {

TEST(WriteDelayTest, OnlyTheMemberOrMostReadersDelayWrites) {
  struct Case {
    const char* name;
    int hub_ms;
    std::string clients;  // a letter for each stream
    std::vector<int> lags_ms;
    int delay_ms;
  };
  const std::vector<Case> cases = {
      {"all keep up", 100, "abc", {0, 200, 200}, 0},
      {"the member is behind", 300, "a", {0}, 100},
      {"the delay has a limit", 60'000, "a", {0}, 500},
      {"the only reader is slow", 0, "a", {900}, 0},
      {"it has many streams", 0, "aaab", {900, 900, 900, 0}, 0},
      {"half are behind", 0, "abcd", {900, 900, 0, 0}, 0},
      {"most are behind", 0, "abc", {900, 400, 0}, 300},
      {"each on one of its streams", 0, "aabb", {400, 0, 0, 400}, 300},
      {"most read old history", 0, "abc", {9000, 9000, 400}, 0},
  };
  for (const Case& each : cases) {
    std::vector<StreamLag> streams(each.clients.size());
    for (std::size_t i = 0; i < streams.size(); ++i) {
      streams[i] = {each.clients.substr(i, 1), absl::Milliseconds(each.lags_ms[i])};
    }
    EXPECT_EQ(WriteDelay(absl::Milliseconds(each.hub_ms), streams),
              absl::Milliseconds(each.delay_ms))
        << each.name;
  }
}

TEST(ReadRateTest, OnlyASteadyReaderHasAFiniteBacklog) {
  constexpr std::uint64_t kQueued = 4'000'000;
  ReadRate rate;
  rate.OnWritten(kQueued);
  const auto backlog_after = [&rate](int times, std::uint64_t bytes_read) {
    for (int i = 0; i < times; ++i) {
      rate.OnWritten(bytes_read);
      rate.Measure(kQueued, absl::Milliseconds(100));
    }
    return rate.Backlog();
  };
  EXPECT_EQ(backlog_after(1, 3'000'000), absl::InfiniteDuration());
  EXPECT_NEAR(absl::ToDoubleSeconds(backlog_after(50, 1'000'000)), 0.4, 0.01);
  EXPECT_EQ(backlog_after(1, 0), absl::InfiniteDuration());
  EXPECT_EQ(backlog_after(50, 10'000), absl::InfiniteDuration());
}

class WatchPressureTest : public HubFixture {
 protected:
  WatchPressureTest() {
    WatchOptions options;
    options.slows_writers = true;
    options.stream_bytes_max = 4000;
    options.fast_stream_bytes_max = 50'000;
    options.pass_inputs = 1;
    MakeHub(options);
    hub_->Create(Open(call_), Request("a"));
    Run();
  }

  // At 100 kB a second.
  void WriteFor(int tenths) {
    for (int i = 0; i < tenths; ++i) {
      now_ += absl::Milliseconds(100);
      PutMany("a", 10, 1000);
      ASSERT_EQ(hub_->counters().write_delay_ms, 0);
    }
  }

  std::shared_ptr<FakeCall> call_ = std::make_shared<FakeCall>();
};

TEST_F(WatchPressureTest, AStreamThatIsNeverReadGetsNoMoreMemoryAndDelaysNothing) {
  call_->SetReading(false);
  WriteFor(20);
  EXPECT_LT(call_->largest_queue(), 6000U);
}

TEST_F(WatchPressureTest, AFastReaderStaysSyncedThroughAShortStall) {
  WriteFor(20);
  call_->SetReading(false);
  WriteFor(3);
  EXPECT_EQ(hub_->counters().slow_watchers, 0);
  WriteFor(20);
  EXPECT_EQ(hub_->counters().slow_watchers, 1);
  EXPECT_LT(call_->largest_queue(), 52'000U);
}

TEST_F(WatchPressureTest, WritesWaitUntilTheHubHasCaughtUp) {
  for (int i = 0; i < 10; ++i) Publish({Apply({FakeStore::Put("a", "v")})});
  for (int i = 0; i < 5; ++i) {
    now_ += absl::Milliseconds(100);
    hub_->RunOnce();
  }
  EXPECT_EQ(hub_->counters().write_delay_ms, 300);
  Run();
  const absl::Time caught_up = now_;
  while (hub_->counters().write_delay_ms > 0) {
    now_ += hub_->IdleTime();
    ASSERT_LT(now_ - caught_up, absl::Seconds(4));
    Run();
  }
  EXPECT_GT(now_ - caught_up, absl::Seconds(1));
}

}  // namespace
}  // namespace stele::server
