#include "src/server/runtime/service_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/server/fake_clock.h"

namespace stele::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ServiceReportTest : public ::testing::Test {
 protected:
  NotifyFn Notify() {
    return [this](std::string_view state) { told_.emplace_back(state); };
  }
  ServiceReport MakeReport(absl::Duration watchdog_timeout) {
    return ServiceReport(
        watchdog_timeout,
        {.ask_rooms = [this](auto answered) { questions_.push_back(std::move(answered)); },
         .status = [this] { return status_; },
         .notify = Notify()});
  }
  std::vector<std::string> Told() { return std::exchange(told_, {}); }

  std::string status_ = "leader";
  std::vector<std::function<void()>> questions_;
  std::vector<std::string> told_;
};

TEST_F(ServiceReportTest, ASignOfLifeNeedsAnAnswerOfTheRooms) {
  ServiceReport report = MakeReport(absl::Seconds(4));
  EXPECT_EQ(report.interval(), absl::Seconds(1));
  report.Turn();
  EXPECT_THAT(Told(), ElementsAre("STATUS=leader", "WATCHDOG=1"));
  report.Turn();
  report.Turn();
  EXPECT_THAT(Told(), IsEmpty());
  ASSERT_EQ(questions_.size(), 1u) << "rooms that hang are not asked again and again";
  questions_[0]();
  report.Turn();
  EXPECT_THAT(Told(), ElementsAre("WATCHDOG=1"));
  EXPECT_EQ(questions_.size(), 2u);
}

TEST_F(ServiceReportTest, WithoutAWatchdogThereIsTheStatusAlone) {
  ServiceReport report = MakeReport(absl::InfiniteDuration());
  report.Turn();
  report.Turn();
  status_ = "follower";
  report.Turn();
  EXPECT_THAT(Told(), ElementsAre("STATUS=leader", "STATUS=follower"));
  EXPECT_THAT(questions_, IsEmpty());
}

TEST_F(ServiceReportTest, AnAnswerMayComeAfterItsEnd) {
  MakeReport(absl::Seconds(4)).Turn();
  ASSERT_EQ(questions_.size(), 1u);
  questions_[0]();
}

TEST_F(ServiceReportTest, AStartIsGivenMoreTimeWhileItAdvances) {
  FakeClock clock;
  StartReport report(&clock, Notify());
  report.Turn("waiting", false);
  report.Turn("waiting", false);
  EXPECT_THAT(Told(), ElementsAre("STATUS=waiting", "WATCHDOG=1"));
  clock.Advance(absl::Seconds(1));
  report.Turn("catching up", true);
  EXPECT_THAT(Told(),
              ElementsAre("STATUS=catching up", "WATCHDOG=1", "EXTEND_TIMEOUT_USEC=30000000"));
}

}  // namespace
}  // namespace stele::server
