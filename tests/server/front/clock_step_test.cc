// A step of the wall clock neither expires nor prolongs a call.
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <ctime>
#include <memory>

#include "absl/time/clock.h"
#include "tests/server/front/test_front.h"

namespace {
std::atomic<time_t> offset_seconds{0};
}  // namespace

// Replaces the C library's function, so the wall clock steps for this process only.
extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, now));
  if (result == 0 && clock == CLOCK_REALTIME) now->tv_sec += offset_seconds;
  return result;
}

namespace stele::server {
namespace {

class ClockStepTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(client_.Connect().ok()); }

  // Returns when the server has the call's headers and has set its deadline.
  std::unique_ptr<TestCall> StartCall(const char* path, const char* timeout) {
    std::unique_ptr<TestCall> call = client_.Open(path, {{"grpc-timeout", timeout}});
    EXPECT_TRUE(client_.Unary("/test.Echo/Unary", "").ok());
    return call;
  }

  // absl::Now() extrapolates between readings of the clock, so it may show a step late.
  static void StepClock(absl::Duration step) {
    offset_seconds += absl::ToInt64Seconds(step);
    const auto shows_step = [] {
      const absl::Time wall = absl::FromChrono(std::chrono::system_clock::now());
      return absl::AbsDuration(absl::Now() - wall) < absl::Minutes(1);
    };
    for (int tries = 0; tries < 1000 && !shows_step(); ++tries) {
      absl::SleepFor(absl::Milliseconds(10));
    }
    ASSERT_TRUE(shows_step());
  }

  TestFront server_;
  TestClient client_{server_.client()};
};

TEST_F(ClockStepTest, AStepForwardDoesNotExpireACall) {
  const std::unique_ptr<TestCall> call = StartCall("/test.Echo/Unary", "60S");
  StepClock(absl::Hours(1));
  ASSERT_TRUE(call->Write("request"));
  call->HalfClose();
  EXPECT_EQ(call->End(), absl::OkStatus());
}

TEST_F(ClockStepTest, AStepBackDoesNotProlongACall) {
  const std::unique_ptr<TestCall> call = StartCall("/test.Echo/Bidi", "3S");
  StepClock(-absl::Hours(1));
  EXPECT_EQ(call->End(), absl::DeadlineExceededError("context deadline exceeded"));
}

}  // namespace
}  // namespace stele::server
