#include "src/server/runtime/thread_runner.h"

#include <mutex>
#include <utility>

#include "src/base/room_thread.h"
#include "src/server/runtime/brief_passes.h"

namespace stele::server {
namespace {

// What comes up while a caller's thread works for the pump is the pump's thread's, after so many
// passes: the second one usually only finds that there is nothing left.
constexpr int kPassesHere = 2;

// The same deadline, computed twice, differs a little. That is no reason to wake the thread.
constexpr std::chrono::microseconds kTimerSlack(200);

using SteadyClock = std::chrono::steady_clock;

SteadyClock::time_point After(absl::Duration idle) {
  if (idle == absl::InfiniteDuration()) return SteadyClock::time_point::max();
  return SteadyClock::now() + absl::ToChronoNanoseconds(idle);
}

}  // namespace

ThreadRunner::ThreadRunner(Pump* pump, std::string name)
    : pump_(pump), brief_work_(pump->brief_work()), name_(std::move(name)) {}

ThreadRunner::~ThreadRunner() { Stop(); }

void ThreadRunner::Start() {
  thread_ = std::thread([this] { Loop(); });
}

void ThreadRunner::Wake() {
  if (BriefPasses::Defer(this, brief_work_)) return;
  {
    const std::lock_guard lock(mutex_);
    woken_ = true;
    if (running_) return;  // whoever is in the pump looks at `woken_` afterwards
  }
  changed_.notify_one();
}

void ThreadRunner::RunHere() {
  if (!Borrow()) return;
  bool more = true;
  for (int pass = 0; more && pass < kPassesHere; ++pass) more = pump_->RunOnce();
  GiveBack(more);
}

void ThreadRunner::RunBriefly() {
  if (Borrow()) GiveBack(pump_->RunBriefly());
}

bool ThreadRunner::Borrow() {
  const std::lock_guard lock(mutex_);
  const bool was_woken = std::exchange(woken_, true);
  // Who is in the pump, or about to be, looks once more.
  if (was_woken || running_ || stopping_ || sleeps_until_ == Clock::time_point::min()) return false;
  woken_ = false;
  running_ = true;
  return true;
}

void ThreadRunner::GiveBack(bool has_more) {
  const Clock::time_point wake_at = has_more ? Clock::time_point::max() : After(pump_->IdleTime());
  bool rouses = false;
  {
    const std::lock_guard lock(mutex_);
    running_ = false;
    const bool sleeps_too_long =
        wake_at != Clock::time_point::max() && wake_at + kTimerSlack < sleeps_until_;
    rouses = has_more || woken_ || stopping_ || sleeps_too_long;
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
