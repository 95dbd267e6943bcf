// Threads keep the scheduling policy and the nice value that the operator gave the process.
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/resource.h>

#include <algorithm>
#include <thread>

#include "src/base/room_thread.h"
#include "src/storage/engine/table_files.h"

namespace stele::server {
namespace {

TEST(SchedulingTest, AThreadKeepsItsPolicy) {
  for (const int policy : {SCHED_OTHER, SCHED_BATCH, SCHED_IDLE}) {
    std::thread([policy] {
      const sched_param parameters{};
      ASSERT_EQ(sched_setscheduler(0, policy, &parameters), 0);
      BeginRoomThread("test");
      EXPECT_EQ(sched_getscheduler(0), policy);
    }).join();
  }
}

TEST(SchedulingTest, CompactionsRunBelowTheNiceValueOfTheProcess) {
  const int process_nice = std::max(10, getpriority(PRIO_PROCESS, 0));
  ASSERT_EQ(setpriority(PRIO_PROCESS, 0, process_nice), 0);
  std::thread([process_nice] {
    // A thread of the pool runs many compactions.
    for (int compaction = 0; compaction < 2; ++compaction) {
      storage::WriteAsCompaction(nullptr, {});
      EXPECT_EQ(getpriority(PRIO_PROCESS, 0), std::min(19, process_nice + 6));
    }
  }).join();
}

}  // namespace
}  // namespace stele::server
