#include "src/client/endpoint_record.h"

#include <gtest/gtest.h>

namespace stele::client {
namespace {

TEST(EndpointRecord, NeedsAProbeAfterIdleTimeOrAFailure) {
  EndpointRecord record;
  EXPECT_TRUE(record.NeedsProbe(absl::Seconds(100)));
  record.Trust(absl::Seconds(100));
  EXPECT_FALSE(record.NeedsProbe(absl::Seconds(102)));
  EXPECT_TRUE(record.NeedsProbe(absl::Seconds(103)));
  record.CountFailure();
  EXPECT_TRUE(record.NeedsProbe(absl::Seconds(101)));
  EXPECT_EQ(record.failures(), 1);
}

}  // namespace
}  // namespace stele::client
