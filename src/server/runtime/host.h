// What a member needs from the machine besides its disk and the network: time, threads, random
// numbers and the end of the process. The daemon has SystemHost; the simulator has its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/pump.h"
#include "src/server/runtime/task_failures.h"

namespace stele::server {

// Runs one pump. ThreadRunner describes the methods.
class Runner {
 public:
  virtual ~Runner() = default;
  virtual void Start() = 0;
  virtual void Wake() = 0;
  virtual void RunHere() = 0;
  virtual void Stop() = 0;
};

// Wakes one thread that may block.
class Wakeup {
 public:
  virtual ~Wakeup() = default;
  // Sleeps until Notify is called or `time` has passed. Returns at once if Notify was called since
  // the last Wait.
  virtual void Wait(absl::Duration time) = 0;
  virtual void Notify() = 0;
};

// A thread that may block. Join it before it is destroyed.
class Worker {
 public:
  virtual ~Worker() = default;
  virtual void Join() = 0;
};

// Any thread, except for Wait.
class Host : public Clock {
 public:
  virtual void Sleep(absl::Duration time) = 0;
  // For the thread that starts and stops the member: sleeps until Notify is called or `time` has
  // passed. Returns at once if Notify was called since the last Wait.
  virtual void Wait(absl::Duration time) = 0;
  virtual void Notify() = 0;

  virtual std::uint64_t RandomBits() = 0;
  // Never 0.
  std::uint64_t RandomId() {
    std::uint64_t id = 0;
    while (id == 0) id = RandomBits();
    return id;
  }

  // `pump` outlives the runner.
  virtual std::unique_ptr<Runner> MakeRunner(Pump* pump, std::string name) = 0;
  virtual std::unique_ptr<Worker> StartWorker(std::string name, std::function<void()> body) = 0;
  virtual std::shared_ptr<Wakeup> MakeWakeup() = 0;

  // Ends the process at once with exit code 1. Does not return.
  virtual void Exit() = 0;

  TaskFailures& task_failures() { return task_failures_; }

 private:
  TaskFailures task_failures_;
};

}  // namespace stele::server
