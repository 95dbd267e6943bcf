// The Host of a simulated process: virtual time, and threads that are tasks of a Scheduler. The
// main thread, which blocks, is a fiber.
#pragma once

#include <cstdint>
#include <functional>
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

  void StartMainThread(std::function<void()> main);
  void UnwindMainThread() { main_.reset(); }

  absl::Duration Now() const override { return absl::Microseconds(scheduler_.now()); }
  // Only the main thread sleeps, because the simulated disks never fail to read.
  void Sleep(absl::Duration time) override;
  void Wait(absl::Duration time) override;
  void Notify() override;
  std::uint64_t RandomBits() override { return random_.Next(); }
  std::unique_ptr<server::Runner> MakeRunner(server::Pump* pump, std::string name) override;
  void Exit() override { exit_(); }

 private:
  void ResumeAfter(Micros delay);

  Scheduler& scheduler_;
  RandomStream random_;
  const std::function<void()> exit_;
  std::unique_ptr<Fiber> main_;
  std::uint64_t resume_task_ = 0;
  bool waits_ = false;
  bool notified_ = false;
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
