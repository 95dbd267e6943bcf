#include "src/server/runtime/thread_runner.h"

#include <mutex>
#include <utility>

#include "src/base/room_thread.h"

namespace stele::server {
namespace {

// What comes up while a caller's thread works for the pump is the pump's thread's, after so many
// passes: the second one usually only finds that there is nothing left.
constexpr int kPassesHere = 2;

using SteadyClock = std::chrono::steady_clock;

SteadyClock::time_point After(absl::Duration idle) {
  if (idle == absl::InfiniteDuration()) return SteadyClock::time_point::max();
  return SteadyClock::now() + absl::ToChronoNanoseconds(idle);
}

}  // namespace

ThreadRunner::ThreadRunner(Pump* pump, std::string name) : pump_(pump), name_(std::move(name)) {}

ThreadRunner::~ThreadRunner() { Stop(); }

void ThreadRunner::Start() {
  thread_ = std::thread([this] { Loop(); });
}

void ThreadRunner::Wake() {
  {
    const std::lock_guard lock(mutex_);
    woken_ = true;
  }
  changed_.notify_one();
}

void ThreadRunner::RunHere() {
  {
    const std::lock_guard lock(mutex_);
    woken_ = true;
    // Who is in the pump, or about to be, looks once more.
    if (running_ || stopping_ || sleeps_until_ == Clock::time_point::min()) return;
    woken_ = false;
    running_ = true;
  }
  bool more = true;
  for (int pass = 0; more && pass < kPassesHere; ++pass) more = pump_->RunOnce();
  const Clock::time_point wake_at = more ? Clock::time_point::min() : After(pump_->IdleTime());
  bool rouses = false;
  {
    const std::lock_guard lock(mutex_);
    running_ = false;
    rouses = woken_ || stopping_ || wake_at < sleeps_until_;
    woken_ |= rouses;
  }
  if (rouses) changed_.notify_one();
}

void ThreadRunner::Stop() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void ThreadRunner::Loop() {
  BeginRoomThread(name_);
  const auto roused = [this] { return (woken_ || stopping_) && !running_; };
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    woken_ = false;
    running_ = true;
    sleeps_until_ = Clock::time_point::min();
    lock.unlock();
    const bool worked = pump_->RunOnce();
    const Clock::time_point wake_at = worked ? Clock::time_point::min() : After(pump_->IdleTime());
    lock.lock();
    running_ = false;
    if (worked) continue;
    sleeps_until_ = wake_at;
    if (wake_at == Clock::time_point::max()) {
      changed_.wait(lock, roused);
    } else if (!changed_.wait_until(lock, wake_at, roused)) {
      // The time has come, but another thread may be at it. It tells when the next time is.
      sleeps_until_ = Clock::time_point::max();
      changed_.wait(lock, [this] { return !running_; });
    }
  }
}

}  // namespace stele::server
