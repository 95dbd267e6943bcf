// The agent's one thread for decisions, and the threads that make blocking calls for it.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>

#include "src/fleet/agent/machine.h"

namespace stele::fleet {

using Task = std::function<void()>;

// Thread-safe.
class EventLoop {
 public:
  void Post(Task task);
  // Runs tasks until Stop. Calls `step` after each batch of them, and at the time that it returned.
  void Run(const std::function<Uptime()>& step);
  void Stop();

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Task> tasks_;
  bool is_stopped_ = false;
};

// Threads are started on demand, and end when they have been idle for a while. Thread-safe.
class Workers {
 public:
  explicit Workers(size_t max_threads) : max_threads_(max_threads) {}
  // Waits for all tasks.
  ~Workers();

  void Submit(Task task);

  // Runs `work` on a worker, then `done` with its result on `loop`.
  template <typename Work, typename Done>
  void Call(EventLoop& loop, Work work, Done done) {
    Submit([&loop, work = std::move(work), done = std::move(done)]() mutable {
      loop.Post([result = work(), done = std::move(done)]() mutable { done(std::move(result)); });
    });
  }

 private:
  void Work();

  const size_t max_threads_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Task> tasks_;
  size_t threads_ = 0;
  size_t idle_ = 0;
  bool is_ending_ = false;
};

}  // namespace stele::fleet
