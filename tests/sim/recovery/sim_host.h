// The Host of a simulated process: virtual time, and threads that are tasks of a Scheduler.
// Threads that block are fibers.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "src/server/runtime/host.h"
#include "src/server/runtime/task_loop.h"
#include "tests/sim/random_stream.h"
#include "tests/sim/recovery/fiber.h"
#include "tests/sim/recovery/scheduler.h"

namespace stele::sim {

class SimHost final : public server::Host {
 public:
  // `scheduler` outlives this object. `exit` must not return.
  SimHost(Scheduler* scheduler, std::uint64_t seed, std::function<void()> exit);

  void UnwindThreads();
  void set_clock_offset(Micros offset) { clock_offset_ = offset; }
  // From now on, a job of the WAL takes up to this long. REQUIRES: the member has started.
  void set_wal_delay_max(Micros delay) { wal_delay_max_ = delay; }

  absl::Duration Now() const override { return absl::Microseconds(scheduler_.now()); }
  std::int64_t UnixMilliseconds() const override {
    return (scheduler_.now() + clock_offset_) / kMillisecond;
  }
  // Only workers sleep, because the simulated disks never fail to read.
  void Sleep(absl::Duration time) override;
  void Wait(absl::Duration time) override { main_wakeup_->Wait(time); }
  void Notify() override { main_wakeup_->Notify(); }
  std::unique_ptr<server::Worker> StartWorker(std::string name,
                                              std::function<void()> body) override;
  std::shared_ptr<server::Wakeup> MakeWakeup() override;
  std::uint64_t RandomBits() override { return random_.Next(); }
  std::unique_ptr<server::Runner> MakeRunner(server::Pump* pump, std::string name) override;
  void Exit() override { exit_(); }

 private:
  struct Thread {
    std::unique_ptr<Fiber> fiber;
    std::uint64_t resume_task = 0;
    bool has_ended = false;
  };
  class SimWakeup;
  class SimWorker;

  void ResumeAfter(Thread* thread, Micros delay);

  Scheduler& scheduler_;
  RandomStream random_;
  const std::function<void()> exit_;
  std::list<Thread> threads_;
  Thread* current_ = nullptr;
  const std::shared_ptr<server::Wakeup> main_wakeup_ = SimHost::MakeWakeup();
  Micros clock_offset_ = 0;
  Micros wal_delay_max_ = 0;
};

class SimLoop final : public server::TaskLoop {
 public:
  explicit SimLoop(Scheduler* scheduler) : scheduler_(*scheduler) {}

  void Start() override;
  // Drops the tasks that wait for Start. The process ends before any other task can run.
  void Stop() override;
  bool Post(Task task) override;
  bool RunAfter(absl::Duration delay, Task task) override;
  TimerId SetTimer(absl::Duration delay, Task task) override;
  void CancelTimer(TimerId* id) override;
  std::int64_t now_ns() const override { return scheduler_.now() * 1000; }

 private:
  Scheduler& scheduler_;
  bool has_started_ = false;
  std::vector<Task> before_start_;
};

}  // namespace stele::sim
