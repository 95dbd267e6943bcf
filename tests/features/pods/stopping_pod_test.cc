#include "src/features/pods/stopping_pod.h"

#include <gtest/gtest.h>

namespace stele::server {
namespace {

TEST(StoppingPodTest, APodThatStopsAloneAndLeavesAQuorumDoesNotWait) {
  EXPECT_FALSE(MustAwaitSize({.running = 2}, false));
  EXPECT_FALSE(MustAwaitSize({.running = 3, .silent = 1}, false));
}

TEST(StoppingPodTest, APodThatTheQuorumNeedsWaits) {
  EXPECT_TRUE(MustAwaitSize({.running = 1}, false));
  EXPECT_TRUE(MustAwaitSize({.running = 1, .silent = 1}, false));
  EXPECT_TRUE(MustAwaitSize({.running = 2, .silent = 1}, false));
}

TEST(StoppingPodTest, APodThatSawAnotherStopWaitsUntilAllAreBack) {
  EXPECT_TRUE(MustAwaitSize({.running = 3, .stopping = 1}, false));
  EXPECT_TRUE(MustAwaitSize({.running = 3, .silent = 1}, true));
  EXPECT_FALSE(MustAwaitSize({.running = 4}, true));
}

}  // namespace
}  // namespace stele::server
