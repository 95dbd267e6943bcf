// Whoever runs a pump, only one thread at a time is in it, nothing that was asked for is left, and
// its time comes.
#include "src/server/runtime/thread_runner.h"

#include <gtest/gtest.h>

#include <atomic>
#include <latch>
#include <thread>
#include <vector>

#include "absl/time/clock.h"
#include "src/server/runtime/brief_passes.h"

namespace stele::server {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);

// Works off what was added, one at a time.
class Counter final : public Pump {
 public:
  bool RunOnce() override {
    EXPECT_FALSE(inside_.exchange(true)) << "two threads in one pump";
    const bool worked = added_ > done_;
    if (worked) ++done_;
    by_ = std::this_thread::get_id();
    ++passes_;
    inside_ = false;
    return worked;
  }
  absl::Duration IdleTime() override {
    return hurries_ ? absl::Milliseconds(1) : absl::InfiniteDuration();
  }

  BriefWork brief_work() const override { return BriefWork::kNeverBlocks; }
  bool RunBriefly() override { return RunOnce() && !IsDone(); }

  void Add() { ++added_; }
  bool IsDone() const { return done_ == added_; }
  std::thread::id by() const { return by_; }
  int passes() const { return passes_; }
  void set_hurries(bool hurries) { hurries_ = hurries; }

 private:
  std::atomic<bool> inside_ = false;
  std::atomic<int> added_ = 0;
  std::atomic<int> done_ = 0;
  std::atomic<int> passes_ = 0;
  std::atomic<std::thread::id> by_;
  std::atomic<bool> hurries_ = false;
};

template <class Condition>
bool WaitFor(const Condition& condition) {
  const absl::Time end = absl::Now() + kPatience;
  while (!condition()) {
    if (absl::Now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

TEST(ThreadRunnerTest, NothingIsLeftWhoeverDoesIt) {
  Counter pump;
  ThreadRunner runner(&pump, "counter");
  runner.Start();
  constexpr int kThreads = 4;
  constexpr int kEach = 5000;
  std::latch ready(kThreads);
  std::vector<std::thread> threads;
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&, i] {
      ready.arrive_and_wait();
      for (int turn = 0; turn < kEach; ++turn) {
        pump.Add();
        const BriefPasses brief(turn % 3 == 0 ? BriefWork::kNeverBlocks : BriefWork::kNone);
        (turn + i) % 2 == 0 ? runner.Wake() : runner.RunHere();
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_TRUE(WaitFor([&] { return pump.IsDone(); }));
  runner.Stop();
}

TEST(ThreadRunnerTest, ABriefPassRunsOnTheWakingThreadIfThatAcceptsIt) {
  Counter pump;
  ThreadRunner runner(&pump, "counter");
  runner.Start();
  const auto runs_here = [&](BriefWork accepted) {
    {
      const BriefPasses brief(accepted);
      pump.Add();
      runner.Wake();
    }
    EXPECT_TRUE(WaitFor([&] { return pump.IsDone(); }));
    return pump.by() == std::this_thread::get_id();
  };
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(runs_here(BriefWork::kReadsStore));
  // Its thread may still be on its way to sleep.
  EXPECT_TRUE(WaitFor([&] { return runs_here(BriefWork::kNeverBlocks); }));
  runner.Stop();
}

TEST(ThreadRunnerTest, TheCallersThreadWorksForASleepingPump) {
  Counter pump;
  ThreadRunner runner(&pump, "counter");
  runner.Start();
  // Its thread may still be on its way to sleep.
  EXPECT_TRUE(WaitFor([&] {
    pump.Add();
    runner.RunHere();
    return pump.by() == std::this_thread::get_id() && pump.IsDone();
  }));
  runner.Stop();
}

TEST(ThreadRunnerTest, ATimeThatWasSetInAnothersThreadIsKept) {
  Counter pump;
  ThreadRunner runner(&pump, "counter");
  runner.Start();
  EXPECT_TRUE(WaitFor([&] { return pump.passes() > 0; }));
  pump.set_hurries(true);
  runner.RunHere();
  EXPECT_TRUE(WaitFor([&] { return pump.passes() > 20; }));
  pump.set_hurries(false);
  runner.Stop();
}

}  // namespace
}  // namespace stele::server
