// What the service manager is told while the daemon runs (sd_notify's protocol): that it lives, as
// often as WATCHDOG_USEC asks for, and what this member does.
//
// A sign of life is given only after a question has gone through the rooms. A thread that sleeps or
// spins for ever takes the signs away with it, and the service manager starts the process anew.
//
// Each object belongs to one thread, which is no room's: telling may block.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "src/server/runtime/clock.h"

namespace stele::server {

// How long the service manager waits for a sign of life; infinite: it does not wait for any.
absl::Duration WatchdogTimeout();

using NotifyFn = std::function<void(std::string_view state)>;

// While the member serves.
class ServiceReport {
 public:
  struct Surroundings {
    // Sends a question through the rooms; any thread calls `answered` when it has passed them.
    std::function<void(std::function<void()> answered)> ask_rooms;
    std::function<std::string()> status;  // one line
    NotifyFn notify;
  };
  ServiceReport(absl::Duration watchdog_timeout, Surroundings surroundings);

  // How often to call Turn.
  absl::Duration interval() const { return interval_; }
  void Turn();

 private:
  const bool watched_;
  const absl::Duration interval_;
  const Surroundings around_;
  std::string status_;  // as it was told
  // The rooms answer, perhaps after this is gone.
  const std::shared_ptr<std::atomic<bool>> answered_;
};

// While a start waits for others. A process that started over is watched while it does.
class StartReport {
 public:
  StartReport(const Clock* clock, NotifyFn notify);

  // Called again and again. `advances`: somebody brings this member up to date. That may take
  // longer than a unit gives a start, so the limit is put off.
  void Turn(std::string_view status, bool advances);

 private:
  const Clock* const clock_;
  const NotifyFn notify_;
  absl::Duration next_ = -absl::InfiniteDuration();
};

}  // namespace stele::server
