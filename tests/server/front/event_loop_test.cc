#include "src/server/front/event_loop.h"

#include <gtest/gtest.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <latch>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

namespace stele::server {
namespace {

constexpr auto kPatience = std::chrono::seconds(20);

// Runs `task` by the caller if the loop sleeps, and returns after it ran; whether the caller did
// it.
bool RunsHere(EventLoop* loop, const std::function<void()>& task) {
  std::latch ran(1);
  std::atomic<std::thread::id> by;
  {
    const RunSleepingLoops here;
    EXPECT_TRUE(loop->Post([&] {
      EXPECT_TRUE(loop->InLoopThread());
      by = std::this_thread::get_id();
      task();
      ran.count_down();
    }));
    // Not by the caller before the end of the block. A loop that is awake may have done it.
    EXPECT_NE(by.load(), std::this_thread::get_id());
  }
  ran.wait();
  return by == std::this_thread::get_id();
}

// The loop may still be about to fall asleep.
void RunHereOnce(EventLoop* loop, const std::function<void()>& task) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!RunsHere(loop, task)) ASSERT_LT(std::chrono::steady_clock::now(), deadline);
}

TEST(EventLoopTest, WhoPostsToASleepingLoopDoesItsWork) {
  EventLoop loop("test");
  loop.Start();
  RunHereOnce(&loop, [] {});
  EXPECT_FALSE(loop.InLoopThread());
}

TEST(EventLoopTest, ATimerOfAnotherThreadWakesTheLoop) {
  EventLoop loop("test");
  loop.Start();
  std::atomic<bool> rang = false;
  RunHereOnce(&loop, [&] { loop.SetTimer(absl::Milliseconds(1), [&] { rang = true; }); });
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!rang && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  EXPECT_TRUE(rang);
}

// Counts what its descriptor tells, and is replaced by another one again and again.
class Doorbell final : public EventLoop::FdEvents {
 public:
  Doorbell(EventLoop* loop, int* rings) : loop_(loop), rings_(rings) {
    EXPECT_GE(fd_, 0);
    EXPECT_TRUE(loop->Watch(fd_, EPOLLIN | EPOLLET, this).ok());
  }
  ~Doorbell() override {
    loop_->Unwatch(fd_, this);
    ::close(fd_);
  }
  void Ring() const { EXPECT_EQ(::eventfd_write(fd_, 1), 0); }
  void OnFdEvents(std::uint32_t /*events*/) override { ++*rings_; }

 private:
  EventLoop* const loop_;
  int* const rings_;
  const int fd_ = ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
};

// Everything on the loop is as if one thread did it, whoever does.
TEST(EventLoopTest, ManyThreadsDoTheWorkOfOne) {
  constexpr int kThreads = 3;
  constexpr int kTasks = 5000;
  EventLoop loop("test");
  int tasks = 0;
  int rings = 0;
  std::unique_ptr<Doorbell> bell;
  loop.Start();
  {
    std::vector<std::jthread> threads;
    for (int thread = 0; thread < kThreads; ++thread) {
      threads.emplace_back([&, thread] {
        for (int i = 0; i < kTasks; ++i) {
          std::optional<RunSleepingLoops> here;
          if (i % (thread + 1) == 0) here.emplace();
          loop.Post([&, i] {
            ++tasks;
            if (bell == nullptr || i % 7 == 0) bell = std::make_unique<Doorbell>(&loop, &rings);
            bell->Ring();
          });
        }
      });
    }
  }
  std::latch ended(1);
  loop.Post([&] {
    bell.reset();
    ended.count_down();
  });
  ended.wait();
  EXPECT_EQ(tasks, kThreads * kTasks);
  EXPECT_GT(rings, 0);
}

TEST(EventLoopTest, AStoppedLoopRunsNothing) {
  EventLoop loop("test");
  loop.Start();
  loop.Stop();
  const RunSleepingLoops here;
  EXPECT_FALSE(loop.Post([] { ADD_FAILURE(); }));
}

// Takes longer than the deferred work of a short pass may take in all.
class SlowNewcomer final : public EventLoop::PassEnd {
 public:
  void OnPassEnd() override {
    const std::int64_t until_ns = EventLoop::SteadyNow() + 200'000;
    while (EventLoop::SteadyNow() < until_ns) {
    }
    is_served = true;
  }

  bool is_served = false;
};

// How many of 20 waiting newcomers a pass of that length serves.
std::ptrdiff_t NewcomersServedInOnePass(std::chrono::milliseconds length) {
  std::vector<SlowNewcomer> newcomers(20);
  std::ptrdiff_t served = 0;
  std::latch counted(1);
  EventLoop loop("test");
  loop.Post([&] {
    std::this_thread::sleep_for(length);
    for (SlowNewcomer& each : newcomers) loop.AtLeisure(&each, EventLoop::Leisure::kNewcomer);
    loop.Post([&] {
      served = std::ranges::count(newcomers, true, &SlowNewcomer::is_served);
      counted.count_down();
    });
  });
  loop.Start();
  counted.wait();
  loop.Stop();
  return served;
}

// A stall of the thread changes the count, so one of ten passes must show it.
bool SomePassServes(std::ptrdiff_t count, std::chrono::milliseconds length) {
  for (int attempt = 0; attempt < 10; ++attempt) {
    if (NewcomersServedInOnePass(length) == count) return true;
  }
  return false;
}

TEST(EventLoopTest, NewConnectionsGetAShareOfALongPass) {
  EXPECT_TRUE(SomePassServes(20, std::chrono::milliseconds(200)));
}

TEST(EventLoopTest, NewConnectionsDoNotProlongAShortPass) {
  EXPECT_TRUE(SomePassServes(1, std::chrono::milliseconds(0)));
}

}  // namespace
}  // namespace stele::server
