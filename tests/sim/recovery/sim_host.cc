#include "tests/sim/recovery/sim_host.h"

#include <algorithm>
#include <utility>

#include "src/raft/check.h"

namespace stele::sim {
namespace {

constexpr Micros kWakeDelayMax = 400;
// One process in four has a slow disk, so that it applies entries before it has synced them.
constexpr Micros kSlowWalDelayMax = 30 * kMillisecond;

// Rounded up, so that a timer is never early.
Micros MicrosOf(absl::Duration time) {
  return std::max<Micros>(0, absl::ToInt64Microseconds(absl::Ceil(time, absl::Microseconds(1))));
}

class SimRunner final : public server::Runner {
 public:
  SimRunner(Scheduler* scheduler, server::Pump* pump, RandomStream* random, const Micros* delay_max)
      : scheduler_(*scheduler), pump_(*pump), random_(*random), delay_max_(*delay_max) {}

  void Start() override {
    runs_ = true;
    Wake();
  }
  void Wake() override { RunAfter(random_.Between(1, delay_max_)); }
  void RunHere() override { RunAfter(0); }
  void Stop() override {
    runs_ = false;
    scheduler_.Cancel(task_);
  }

 private:
  void RunAfter(Micros delay) {
    if (!runs_ || scheduler_.now() + delay >= due_) return;
    due_ = scheduler_.now() + delay;
    scheduler_.Cancel(task_);
    task_ = scheduler_.After(delay, [this] { Run(); });
  }

  void Run() {
    due_ = kNever;
    while (pump_.RunOnce() && scheduler_.is_alive()) {
    }
    const absl::Duration idle = pump_.IdleTime();
    if (idle != absl::InfiniteDuration()) RunAfter(std::max<Micros>(MicrosOf(idle), 1));
  }

  Scheduler& scheduler_;
  server::Pump& pump_;
  RandomStream& random_;
  const Micros& delay_max_;
  bool runs_ = false;
  Micros due_ = kNever;
  std::uint64_t task_ = 0;
};

}  // namespace

SimHost::SimHost(Scheduler* scheduler, std::uint64_t seed, std::function<void()> exit)
    : scheduler_(*scheduler), random_(seed, "host"), exit_(std::move(exit)) {}

class SimHost::SimWakeup final : public server::Wakeup {
 public:
  explicit SimWakeup(SimHost* host) : host_(*host) {}

  void Wait(absl::Duration time) override {
    waiter_ = host_.current_;
    if (!notified_) host_.Sleep(time);
    waiter_ = nullptr;
    notified_ = false;
  }
  void Notify() override {
    if (!std::exchange(notified_, true) && waiter_ != nullptr) host_.ResumeAfter(waiter_, 1);
  }

 private:
  SimHost& host_;
  Thread* waiter_ = nullptr;
  bool notified_ = false;
};

class SimHost::SimWorker final : public server::Worker {
 public:
  SimWorker(SimHost* host, const Thread* thread) : host_(*host), thread_(*thread) {}

  void Join() override {
    while (!thread_.has_ended) host_.Sleep(absl::Milliseconds(10));
  }

 private:
  SimHost& host_;
  const Thread& thread_;
};

std::shared_ptr<server::Wakeup> SimHost::MakeWakeup() { return std::make_shared<SimWakeup>(this); }

std::unique_ptr<server::Worker> SimHost::StartWorker(std::string /*name*/,
                                                     std::function<void()> body) {
  Thread* const thread = &threads_.emplace_back();
  thread->fiber = std::make_unique<Fiber>([thread, body = std::move(body)] {
    body();
    thread->has_ended = true;
  });
  ResumeAfter(thread, 0);
  return std::make_unique<SimWorker>(this, thread);
}

void SimHost::UnwindThreads() {
  for (Thread& thread : threads_) {
    thread.fiber.reset();
    thread.has_ended = true;
  }
}

void SimHost::ResumeAfter(Thread* thread, Micros delay) {
  scheduler_.Cancel(thread->resume_task);
  thread->resume_task = scheduler_.After(delay, [this, thread] {
    current_ = thread;
    thread->fiber->Resume();
  });
}

void SimHost::Sleep(absl::Duration time) {
  STELE_CHECK(current_ != nullptr && current_->fiber->is_running());
  ResumeAfter(current_, MicrosOf(time));
  current_->fiber->Yield();
}

std::unique_ptr<server::Runner> SimHost::MakeRunner(server::Pump* pump, std::string name) {
  const bool is_wal = name == "wal";
  if (is_wal) wal_delay_max_ = random_.Chance(0.25) ? kSlowWalDelayMax : kWakeDelayMax;
  return std::make_unique<SimRunner>(&scheduler_, pump, &random_,
                                     is_wal ? &wal_delay_max_ : &kWakeDelayMax);
}

void SimLoop::Start() {
  has_started_ = true;
  for (Task& task : std::exchange(before_start_, {})) Post(std::move(task));
}

void SimLoop::Stop() {
  has_started_ = true;
  std::exchange(before_start_, {});
}

bool SimLoop::Post(Task task) {
  if (has_started_) return scheduler_.After(0, std::move(task)) != 0;
  before_start_.push_back(std::move(task));
  return true;
}

bool SimLoop::RunAfter(absl::Duration delay, Task task) {
  if (has_started_) return SetTimer(delay, std::move(task)).second != 0;
  return Post(
      [this, delay, task = std::move(task)]() mutable { SetTimer(delay, std::move(task)); });
}

SimLoop::TimerId SimLoop::SetTimer(absl::Duration delay, Task task) {
  return {0, scheduler_.After(MicrosOf(delay), std::move(task))};
}

void SimLoop::CancelTimer(TimerId* id) { scheduler_.Cancel(std::exchange(*id, {}).second); }

}  // namespace stele::sim
