#include "src/server/flags/memory_budget.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "src/server/flags/cgroup.h"
#include "src/storage/engine/rocks_options.h"

namespace stele::server {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;

class CgroupTest : public ::testing::Test {
 protected:
  ~CgroupTest() override { std::filesystem::remove_all(root_); }

  void Write(const std::string& path, const std::string& text) const {
    const std::filesystem::path file = root_ + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text << '\n';
  }
  std::optional<std::uint64_t> Limit() const { return CgroupMemoryLimit(root_); }
  std::optional<std::uint64_t> Cores() const { return CgroupCores(root_); }

 private:
  const std::string root_ = ::testing::TempDir() + "/stele-cgroup-" + std::to_string(getpid());
};

TEST_F(CgroupTest, Version2TakesTheSmallestLimitOnThePath) {
  EXPECT_EQ(Limit(), std::nullopt);
  Write("/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw");
  Write("/proc/self/cgroup", "0::/system.slice/stele.service");
  Write("/sys/fs/cgroup/system.slice/stele.service/memory.max", "max");
  EXPECT_EQ(Limit(), std::nullopt);
  Write("/sys/fs/cgroup/system.slice/memory.max", "3000");
  EXPECT_EQ(Limit(), 3000U);
  Write("/sys/fs/cgroup/system.slice/stele.service/memory.high", "2000");
  EXPECT_EQ(Limit(), 2000U);
}

TEST_F(CgroupTest, Version2InANamespace) {
  Write("/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup ro - cgroup2 cgroup rw");
  Write("/proc/self/cgroup", "0::/");
  Write("/sys/fs/cgroup/memory.max", "1000");
  EXPECT_EQ(Limit(), 1000U);
}

TEST_F(CgroupTest, Version1WithASubtreeMounted) {
  Write("/proc/self/mountinfo",
        "31 30 0:27 /pod\\134x2d1 /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu\n"
        "32 30 0:28 /pod\\134x2d1 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory");
  Write("/proc/self/cgroup", "5:cpu:/other\n4:memory:/pod\\x2d1\n0::/");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(Limit(), std::nullopt);
  Write("/sys/fs/cgroup/memory/memory.stat", "cache 1\nhierarchical_memory_limit 5000");
  EXPECT_EQ(Limit(), 5000U);
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "4000");
  EXPECT_EQ(Limit(), 4000U);
}

TEST_F(CgroupTest, TheCpuQuotaOfVersion2IsRoundedUp) {
  Write("/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw");
  Write("/proc/self/cgroup", "0::/pod/stele");
  Write("/sys/fs/cgroup/pod/stele/cpu.max", "max 100000");
  EXPECT_EQ(Cores(), std::nullopt);
  Write("/sys/fs/cgroup/pod/cpu.max", "350000 100000");
  EXPECT_EQ(Cores(), 4U);
  Write("/sys/fs/cgroup/pod/stele/cpu.max", "10000 100000");
  EXPECT_EQ(Cores(), 1U);
}

TEST_F(CgroupTest, TheCpuQuotaOfVersion1) {
  Write("/proc/self/mountinfo",
        "31 30 0:27 / /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct");
  Write("/proc/self/cgroup", "6:cpuset:/other\n5:cpu,cpuacct:/stele");
  Write("/sys/fs/cgroup/cpu/stele/cpu.cfs_period_us", "50000");
  Write("/sys/fs/cgroup/cpu/stele/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(Cores(), std::nullopt);
  Write("/sys/fs/cgroup/cpu/stele/cpu.cfs_quota_us", "300000");
  EXPECT_EQ(Cores(), 6U);
}

TEST(MemoryBudgetTest, WithoutALimitTheDefaultsApply) {
  const MemoryBudget budget = PlanMemory(0, 0, std::nullopt);
  const storage::StateMachineOptions defaults;
  EXPECT_EQ(budget.block_cache_bytes, 128 * kMiB);
  EXPECT_EQ(budget.memtable_bytes, 24 * kMiB);
  EXPECT_EQ(budget.state_machine.meta_cache_bytes, defaults.meta_cache_bytes);
  EXPECT_EQ(budget.state_machine.value_cache_bytes, defaults.value_cache_bytes);
  EXPECT_EQ(budget.state_machine.repeated_lists.bytes_max, defaults.repeated_lists.bytes_max);
  EXPECT_EQ(budget.large_response_bytes, 2048 * kMiB - 1);
}

TEST(MemoryBudgetTest, FollowsTheLimitUnlessAFlagIsGiven) {
  EXPECT_EQ(PlanMemory(0, 0, 8192 * kMiB).cache_bytes(), 216 * kMiB);
  EXPECT_EQ(PlanMemory(0, 0, 256 * kMiB).cache_bytes(), 64 * kMiB);
  EXPECT_EQ(PlanMemory(0, 0, 256 * kMiB).large_response_bytes, 64 * kMiB);
  EXPECT_EQ(PlanMemory(0, 0, kMiB).cache_bytes(), kCacheBytesMin);
  EXPECT_LT(PlanMemory(0, 0, kMiB).block_cache_bytes, kCacheBytesMin);
  const MemoryBudget given = PlanMemory(1024 * kMiB, kMiB, 256 * kMiB);
  EXPECT_EQ(given.cache_bytes(), 1024 * kMiB);
  EXPECT_EQ(given.memtable_bytes, 64 * kMiB);
  EXPECT_EQ(given.large_response_bytes, kMiB);
}

TEST(MemoryBudgetTest, LongKeysEndWhenTheirFilesHaveUsedTheirShare) {
  const MemoryBudget budget = PlanMemory(0, 0, 256 * kMiB);
  EXPECT_EQ(budget.KeyBytesMax(2 * kMiB - 1), 65'536U);
  EXPECT_EQ(budget.KeyBytesMax(2 * kMiB), 0U);
}

TEST(MemoryBudgetTest, GrowsWithTheMachine) {
  constexpr std::uint64_t kGiB = 1024 * kMiB;
  EXPECT_EQ(PlanMemory(0, 0, std::nullopt, kGiB / 2).cache_bytes(), 128 * kMiB);
  EXPECT_EQ(PlanMemory(0, 0, std::nullopt, kGiB / 2).read_bytes, 160 * kMiB);
  EXPECT_EQ(PlanMemory(0, 0, std::nullopt, 2 * kGiB).cache_bytes(), 216 * kMiB);
  EXPECT_EQ(PlanMemory(0, 0, std::nullopt, 16 * kGiB).cache_bytes(), 512 * kMiB);
  EXPECT_EQ(PlanMemory(0, 0, std::nullopt, 512 * kGiB).cache_bytes(), 2 * kGiB);
  EXPECT_EQ(PlanMemory(0, 0, kGiB, 512 * kGiB).cache_bytes(), 256 * kMiB);
  EXPECT_EQ(PlanMemory(32 * kMiB, 0, std::nullopt, 512 * kGiB).cache_bytes(), 32 * kMiB);
}

TEST(MemoryBudgetTest, MemtablesFitTheQuotaAndTheDisk) {
  const auto plan = [](std::uint64_t cache_mib, std::int64_t quota_mib, std::uint64_t disk_mib) {
    const Memtables memtables = PlanMemtables(PlanMemory(cache_mib * kMiB, 0, std::nullopt),
                                              quota_mib * (1 << 20), disk_mib * kMiB, 64 * kMiB);
    return std::to_string(memtables.count) + " of " + std::to_string(memtables.bytes / kMiB);
  };
  EXPECT_EQ(plan(1024, -1, 50'000), "5 of 64");
  EXPECT_EQ(plan(1024, 1024, 50'000), "5 of 32");
  EXPECT_EQ(plan(1024, 100, 50'000), "2 of 24");
  EXPECT_EQ(plan(1024, 2048, 200), "2 of 24");
  EXPECT_EQ(plan(216, 2048, 50'000), "5 of 24");
  EXPECT_EQ(plan(16, 2048, 50'000), "3 of 4");
}

TEST(MemoryBudgetTest, AMemtableIsNoLargerThanAMovableFile) {
  const MemoryBudget budget = PlanMemory(1024 * kMiB, 0, std::nullopt);
  const auto memtable_bytes = [&](std::uint64_t free_disk_bytes, std::size_t table_bytes) {
    storage::RocksEngineOptions engine;
    engine.table_file_bytes = table_bytes;
    return PlanMemtables(budget, -1, free_disk_bytes, storage::MovableFileBytes(engine)).bytes;
  };
  EXPECT_EQ(memtable_bytes(200 * kMiB, 4 * kMiB), 8 * kMiB);
  EXPECT_EQ(memtable_bytes(600 * kMiB, 10 * kMiB), 20 * kMiB);
}

}  // namespace
}  // namespace stele::server
