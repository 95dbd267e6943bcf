#include "tests/sim/recovery/sim_host.h"

#include <algorithm>
#include <utility>

#include "src/raft/check.h"

namespace stele::sim {
namespace {

constexpr Micros kWakeDelayMax = 400;

// Rounded up, so that a timer is never early.
Micros MicrosOf(absl::Duration time) {
  return std::max<Micros>(0, absl::ToInt64Microseconds(absl::Ceil(time, absl::Microseconds(1))));
}

class SimRunner final : public server::Runner {
 public:
  SimRunner(Scheduler* scheduler, server::Pump* pump, RandomStream* random)
      : scheduler_(*scheduler), pump_(*pump), random_(*random) {}

  void Start() override {
    runs_ = true;
    Wake();
  }
  void Wake() override { RunAfter(random_.Between(1, kWakeDelayMax)); }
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
  bool runs_ = false;
  Micros due_ = kNever;
  std::uint64_t task_ = 0;
};

}  // namespace

SimHost::SimHost(Scheduler* scheduler, std::uint64_t seed, std::function<void()> exit)
    : scheduler_(*scheduler), random_(seed, "host"), exit_(std::move(exit)) {}

void SimHost::StartMainThread(std::function<void()> main) {
  main_ = std::make_unique<Fiber>(std::move(main));
  ResumeAfter(0);
}

void SimHost::ResumeAfter(Micros delay) {
  scheduler_.Cancel(resume_task_);
  resume_task_ = scheduler_.After(delay, [this] { main_->Resume(); });
}

void SimHost::Sleep(absl::Duration time) {
  STELE_CHECK(main_->is_running());
  ResumeAfter(MicrosOf(time));
  main_->Yield();
}

void SimHost::Wait(absl::Duration time) {
  waits_ = true;
  if (!notified_) Sleep(time);
  waits_ = false;
  notified_ = false;
}

void SimHost::Notify() {
  if (!std::exchange(notified_, true) && waits_) ResumeAfter(1);
}

std::unique_ptr<server::Runner> SimHost::MakeRunner(server::Pump* pump, std::string /*name*/) {
  return std::make_unique<SimRunner>(&scheduler_, pump, &random_);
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
