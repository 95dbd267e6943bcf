// Repeats a health check in the background, and judges it by the fleet's rules.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "src/base/text/strings.h"
#include "src/command/flags.h"
#include "src/stele/supervisor/decisions.h"
#include "src/stele/supervisor/wakeups.h"

namespace stele::supervisor {

struct CheckTiming {
  absl::Duration interval = absl::Seconds(1);
  absl::Duration timeout = absl::Seconds(5);
  absl::Duration start_period = absl::Seconds(30);
  std::int64_t retries = 3;
  // How long every check must have passed before the verdict is healthy.
  absl::Duration min_healthy = absl::ZeroDuration();

  // All but the last.
  void Register(cli::FlagSet& flags);
  // Each check is a URL with http, https or tcp, or a shell command.
  absl::Status Validate(const text::Strings& checks) const;
};

// Runs the checks once, up to the first failure, whose public reason has none of its output. A
// command gets the variables, which are NAME=value.
absl::Status RunChecks(const text::Strings& checks, const text::Strings& variables,
                       absl::Duration timeout);

// Thread-safe.
class HealthMonitor {
 public:
  // All checks must pass. Each change notifies `wakeups`, which must outlive the monitor.
  HealthMonitor(text::Strings checks, const CheckTiming& timing, const Wakeups& wakeups);
  HealthMonitor(const HealthMonitor&) = delete;
  HealthMonitor& operator=(const HealthMonitor&) = delete;
  ~HealthMonitor();

  // Both forget all earlier results. A command gets the variables, which are NAME=value.
  void Start(const text::Strings& variables = {});
  void Stop();
  // Goes on with other checks, and keeps the results so far. Until they first pass, the program
  // gets the start period, or the time of the retries if that is longer.
  void Replace(const text::Strings& checks);

  Condition condition() const;

 private:
  struct Series;

  void Run();
  Condition Judge(Series& series, const absl::Status& result) const;

  const CheckTiming timing_;
  const Wakeups& wakeups_;
  mutable std::mutex mutex_;  // for the next members
  std::condition_variable changed_;
  text::Strings checks_;
  std::shared_ptr<Series> series_;
  Condition condition_;
  bool is_closed_ = false;
  std::thread thread_;
};

}  // namespace stele::supervisor
