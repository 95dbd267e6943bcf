// Runs a task again and again on a thread of its own, and logs each new error once.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "spdlog/spdlog.h"

namespace stele::server {

class RepeatingTask {
 public:
  // The first run is after `interval`. The destructor waits for a run that has begun.
  RepeatingTask(std::string what, absl::Duration interval, std::function<absl::Status()> task)
      : what_(std::move(what)),
        interval_(interval),
        task_(std::move(task)),
        thread_([this](const std::stop_token& stop) { Loop(stop); }) {}

 private:
  void Loop(const std::stop_token& stop) const {
    std::mutex mutex;
    std::condition_variable_any stopped;
    std::unique_lock lock(mutex);
    absl::Status previous;
    while (!stopped.wait_for(lock, stop, absl::ToChronoMilliseconds(interval_),
                             [&stop] { return stop.stop_requested(); })) {
      const absl::Status status = task_();
      if (std::exchange(previous, status) != status && !status.ok() && !stop.stop_requested()) {
        spdlog::warn("{}: {}; retrying", what_, std::string(status.message()));
      }
    }
  }

  const std::string what_;
  const absl::Duration interval_;
  const std::function<absl::Status()> task_;
  std::jthread thread_;
};

}  // namespace stele::server
