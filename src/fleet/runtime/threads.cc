#include "src/fleet/runtime/threads.h"

#include <chrono>
#include <thread>

#include "src/client/boot_time.h"

namespace stele::fleet {

void EventLoop::Post(Task task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  wake_.notify_one();
}

void EventLoop::Run(const std::function<Uptime()>& step) {
  while (true) {
    const absl::Duration pause = std::min(step() - client::BootTime(), absl::Hours(1));
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, absl::ToChronoNanoseconds(std::max(pause, absl::ZeroDuration())),
                   [this] { return is_stopped_ || !tasks_.empty(); });
    if (is_stopped_) return;
    const std::deque<Task> tasks = std::exchange(tasks_, {});
    lock.unlock();
    for (const Task& task : tasks) task();
  }
}

void EventLoop::Stop() {
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  wake_.notify_one();
}

Workers::~Workers() {
  std::unique_lock lock(mutex_);
  is_ending_ = true;
  wake_.notify_all();
  wake_.wait(lock, [this] { return threads_ == 0; });
}

void Workers::Submit(Task task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  if (tasks_.size() > idle_ && threads_ < max_threads_) {
    ++threads_;
    std::thread([this] { Work(); }).detach();
  }
  wake_.notify_one();
}

void Workers::Work() {
  std::unique_lock lock(mutex_);
  while (true) {
    ++idle_;
    wake_.wait_for(lock, std::chrono::seconds(30),
                   [this] { return is_ending_ || !tasks_.empty(); });
    --idle_;
    if (tasks_.empty()) break;
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    std::exchange(task, nullptr)();
    lock.lock();
  }
  --threads_;
  wake_.notify_all();
}

}  // namespace stele::fleet
