// Runs a task again and again on a thread of its own, and logs each new error once. One that
// lasts becomes a finding.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "spdlog/spdlog.h"
#include "src/server/runtime/host.h"

namespace stele::server {

class RepeatingTask {
 public:
  // The first run is after `interval`. The destructor waits for a run that has begun. A task that
  // returns Cancelled has found out nothing new.
  RepeatingTask(Host* host, std::string what, absl::Duration interval,
                std::function<absl::Status()> task, std::string thread_name = "pki")
      : host_(*host),
        what_(std::move(what)),
        interval_(interval),
        task_(std::move(task)),
        stopped_(host->MakeWakeup()),
        thread_(host->StartWorker(std::move(thread_name), [this] { Loop(); })) {}
  ~RepeatingTask() {
    is_stopping_ = true;
    stopped_->Notify();
    thread_->Join();
  }
  RepeatingTask(const RepeatingTask&) = delete;
  RepeatingTask& operator=(const RepeatingTask&) = delete;

  // Ends the pause before the next run.
  void Wake() const { stopped_->Notify(); }

 private:
  void Loop() const {
    absl::Status previous;
    for (stopped_->Wait(interval_); !is_stopping_; stopped_->Wait(interval_)) {
      const absl::Status status = task_();
      const bool is_idle = absl::IsCancelled(status);
      host_.task_failures().Note(what_, is_idle ? absl::OkStatus() : status, host_.Now());
      if (is_idle) continue;
      if (std::exchange(previous, status) != status && !status.ok() && !is_stopping_) {
        spdlog::warn("{}: {}; retrying", what_, std::string(status.message()));
      }
    }
  }

  Host& host_;
  const std::string what_;
  const absl::Duration interval_;
  const std::function<absl::Status()> task_;
  std::atomic<bool> is_stopping_ = false;
  const std::shared_ptr<Wakeup> stopped_;
  const std::unique_ptr<Worker> thread_;
};

}  // namespace stele::server
