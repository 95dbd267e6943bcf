#include "src/server/runtime/slow_requests.h"

#include <gtest/gtest.h>

namespace stele::server {
namespace {

TEST(SlowRequests, NamesTheStepsInTheirOrder) {
  const SlowRequest request = {
      "a put of 12 bytes (entry 7)",
      absl::Milliseconds(350),
      {{"until committed", absl::Milliseconds(300)}, {"to be applied", absl::Milliseconds(50)}}};
  EXPECT_EQ(
      SlowRequestText(request),
      "slow request: a put of 12 bytes (entry 7) took 350ms: 300ms until committed, 50ms to be "
      "applied");
}

TEST(SlowRequests, MayHaveNoSteps) {
  EXPECT_EQ(SlowRequestText({"/etcdserverpb.KV/Range of 10.0.0.1:4711", absl::Seconds(2), {}}),
            "slow request: /etcdserverpb.KV/Range of 10.0.0.1:4711 took 2s");
}

}  // namespace
}  // namespace stele::server
