// The tasks of one simulated process, on the world's event queue. None runs after the process has
// ended. It is shared, so that the network can address a process that is gone.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "src/base/invariants.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/recovery/process_log.h"

namespace stele::sim {

// Thrown where the daemon would exit or replace itself.
struct ProcessEnd {};

class Scheduler : public std::enable_shared_from_this<Scheduler> {
 public:
  using Task = absl::AnyInvocable<void()>;

  Scheduler(EventQueue* queue, LogReader log) : queue_(queue), log_(std::move(log)) {}

  Micros now() const { return queue_->now(); }
  bool is_alive() const { return is_alive_; }

  // Returns a number for Cancel, or 0 if the process has ended.
  std::uint64_t After(Micros delay, Task task) {
    if (!is_alive_) return 0;
    tasks_.emplace(++last_number_, std::move(task));
    queue_->After(delay, [self = shared_from_this(), number = last_number_] { self->Run(number); });
    return last_number_;
  }
  void Cancel(std::uint64_t number) { tasks_.erase(number); }

  // Like SIGSTOP: the tasks that become due meanwhile run afterwards, in their order.
  void Freeze(Micros time) {
    is_frozen_ = true;
    queue_->After(time, [self = shared_from_this()] {
      self->is_frozen_ = false;
      for (const std::uint64_t number : std::exchange(self->overdue_, {})) self->Run(number);
    });
  }

  void End() { is_alive_ = false; }
  // After End. Tasks may hold parts of the member, so they are destroyed before it.
  void DropTasks() { std::exchange(tasks_, {}); }

 private:
  void Run(std::uint64_t number) {
    if (!is_alive_) return;
    if (is_frozen_) return overdue_.push_back(number);
    auto task = tasks_.extract(number);
    if (task.empty()) return;
    const LogScope scope(&log_);
    const Invariants::Scope checked(&invariants_);
    try {
      task.mapped()();
      if (is_alive_) invariants_.CheckAll();
    } catch (const ProcessEnd&) {
      is_alive_ = false;
    }
  }

  EventQueue* const queue_;
  const LogReader log_;
  Invariants invariants_;
  std::map<std::uint64_t, Task> tasks_;
  std::uint64_t last_number_ = 0;
  bool is_alive_ = true;
  bool is_frozen_ = false;
  std::vector<std::uint64_t> overdue_;
};

}  // namespace stele::sim
