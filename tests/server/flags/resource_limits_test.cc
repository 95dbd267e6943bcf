#include "src/server/flags/resource_limits.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace stele::server {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20U;

TEST(ResourceLimitsTest, GrowWithTheMemory) {
  const ResourceLimits small = PlanResourceLimits({}, 256 * kMebibyte, 1'000'000);
  EXPECT_EQ(small.memory_bytes, 32 * kMebibyte);
  EXPECT_EQ(small.connections + small.reserved_connections, 13'107U);
  EXPECT_EQ(small.connections_cause, "the memory of 256 MiB");
  EXPECT_EQ(small.snapshots, 2);

  const ResourceLimits large = PlanResourceLimits({}, 8192 * kMebibyte, 1'000'000);
  EXPECT_EQ(large.memory_bytes, 3008 * kMebibyte);
  EXPECT_GT(large.connections, 400'000U);
  EXPECT_GT(large.open_calls, 2'000'000U);
  EXPECT_GT(large.leases, 10'000'000U);
  EXPECT_EQ(large.header_bytes, kMebibyte);
  EXPECT_EQ(large.snapshots, 64);

  EXPECT_EQ(PlanResourceLimits({}, 64 * kMebibyte, 1024).memory_bytes, 16 * kMebibyte);
}

TEST(ResourceLimitsTest, TlsAndEtcdsSnapshotsCostMore) {
  Options options;
  options.listen_client_urls = {"https://127.0.0.1:2379"};
  const ResourceLimits limits = PlanResourceLimits(options, 256 * kMebibyte, 1'000'000);
  EXPECT_LT(limits.connections, 5100U);
  EXPECT_EQ(limits.snapshots, 2);
  options.snapshot_format = "stele";
  EXPECT_EQ(PlanResourceLimits(options, 256 * kMebibyte, 1'000'000).snapshots, 16);
}

TEST(ResourceLimitsTest, ClientsGetMostOfFewFiles) {
  const ResourceLimits limits = PlanResourceLimits({}, 8192 * kMebibyte, 1024);
  EXPECT_GE(limits.connections, 800U);
  EXPECT_GE(limits.reserved_connections, 8U);
  EXPECT_EQ(limits.connections_cause, "the open-file limit of 1024");
  EXPECT_GE(PlanResourceLimits({}, 8192 * kMebibyte, 64).connections, 8U);
}

TEST(ResourceLimitsTest, AFlagReplacesOnlyItsOwnLimit) {
  Options options;
  options.client_memory_bytes = kMebibyte;
  options.watch_memory_bytes = 2000;
  options.max_snapshots = 1;
  options.max_connections = 20;
  const ResourceLimits limits = PlanResourceLimits(options, 8192 * kMebibyte, 1024);
  EXPECT_EQ(limits.memory_bytes, kMebibyte);
  EXPECT_EQ(limits.watch_bytes, 2000U);
  EXPECT_EQ(limits.scarce_watch_bytes, 1500U);
  EXPECT_EQ(limits.snapshots, 1);
  EXPECT_EQ(limits.connections, 20U);
  EXPECT_GT(limits.reserved_connections, 0U);
  EXPECT_EQ(limits.open_calls, PlanResourceLimits({}, 8192 * kMebibyte, 1024).open_calls);
}

TEST(ResourceLimitsTest, AFlagGetsWhatItAsksForInLittleMemory) {
  Options options;
  options.listen_client_urls = {"https://127.0.0.1:2379"};
  options.max_connections = 20'000;
  options.max_pending_writes = 20'000;
  const ResourceLimits limits = PlanResourceLimits(options, 256 * kMebibyte, 65'536);
  EXPECT_EQ(limits.connections, 20'000U);
  EXPECT_EQ(limits.connections_cause, "--stele-max-connections");
  EXPECT_EQ(limits.pending_write_bytes, 256 * kMebibyte);
}

TEST(ResourceLimitsTest, DistantMembersRunMoreCallsAtOnce) {
  EXPECT_EQ(RunningCallsFor(absl::Milliseconds(1)), 250U);
  EXPECT_EQ(RunningCallsFor(absl::Milliseconds(50)), 2500U);
  EXPECT_EQ(RunningCallsFor(absl::Seconds(5)), 5000U);
}

}  // namespace
}  // namespace stele::server
