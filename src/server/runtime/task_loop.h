// Runs tasks and timers one after another. In the daemon it is an EventLoop, which describes the
// methods and the threads that may call them.
#pragma once

#include <cstdint>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"

namespace stele::server {

class TaskLoop {
 public:
  using Task = absl::AnyInvocable<void()>;
  // Names a timer; a default-made one names none. Unique for the life of the loop.
  using TimerId = std::pair<std::int64_t, std::uint64_t>;

  virtual ~TaskLoop() = default;

  virtual void Start() = 0;
  virtual void Stop() = 0;
  virtual bool Post(Task task) = 0;
  virtual bool RunAfter(absl::Duration delay, Task task) = 0;
  virtual TimerId SetTimer(absl::Duration delay, Task task) = 0;
  virtual void CancelTimer(TimerId* id) = 0;
  virtual std::int64_t now_ns() const = 0;
};

}  // namespace stele::server
