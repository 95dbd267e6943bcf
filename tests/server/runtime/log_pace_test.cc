#include "src/server/runtime/log_pace.h"

#include <gtest/gtest.h>

namespace stele::server {
namespace {

TEST(LogPaceTest, ManyAtOnceAndThenAFewASecond) {
  LogPace pace;
  const absl::Time now = absl::UnixEpoch();
  for (int i = 0; i < LogPace::kAtOnce; ++i) EXPECT_EQ(pace.Admit(now), 0U) << i;
  EXPECT_EQ(pace.Admit(now), std::nullopt);
  EXPECT_EQ(pace.Admit(now), std::nullopt);
  int written = 0;
  for (int i = 0; i < 3000; ++i) {
    if (pace.Admit(now + i * absl::Milliseconds(1))) ++written;
  }
  EXPECT_NEAR(written, 3 * LogPace::kPerSecond, 1);
}

TEST(LogPaceTest, TellsHowManyWereLeftOut) {
  LogPace pace;
  const absl::Time now = absl::UnixEpoch();
  for (int i = 0; i < LogPace::kAtOnce + 7; ++i) pace.Admit(now);
  EXPECT_EQ(pace.Admit(now + absl::Seconds(1)), 7U);
  EXPECT_EQ(pace.Admit(now + absl::Seconds(1)), 0U);
}

}  // namespace
}  // namespace stele::server
