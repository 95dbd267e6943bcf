// Gives a pump a thread and a wake-up: the production side of pump.h.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include "src/server/runtime/host.h"
#include "src/server/runtime/pump.h"

namespace stele::server {

class ThreadRunner final : public Runner {
 public:
  // `pump` outlives the runner. `name` (at most 15 characters) is what `top -H` shows.
  ThreadRunner(Pump* pump, std::string name);
  ~ThreadRunner() override;  // stops

  ThreadRunner(const ThreadRunner&) = delete;
  ThreadRunner& operator=(const ThreadRunner&) = delete;

  void Start() override;
  // Any thread. The pump runs once more at least after this call.
  void Wake() override;
  // The same, but the caller's thread does the work if the pump sleeps: for work that is over
  // sooner than another thread is awake. Not from the pump's own RunOnce.
  void RunHere() override;
  // The same for the pump's brief pass.
  void RunBriefly();
  // Returns after the pump's last pass. Not from the pump's own thread.
  void Stop() override;

 private:
  using Clock = std::chrono::steady_clock;

  void Loop();
  // True if the pump was asleep; it then belongs to the caller until GiveBack.
  bool Borrow();
  void GiveBack(bool has_more);

  Pump* const pump_;
  const BriefWork brief_work_;
  const std::string name_;
  std::mutex mutex_;  // guards what follows, except the thread
  std::condition_variable changed_;
  bool woken_ = false;
  bool running_ = false;  // some thread is in the pump, which belongs to it until then
  bool stopping_ = false;
  Clock::time_point sleeps_until_ = Clock::time_point::min();
  std::thread thread_;
};

}  // namespace stele::server
