// A value that another thread delivers to a thread that may block.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "src/server/runtime/host.h"

namespace stele::server {

// Copies share the value, so it may be set after the waiter has given up.
template <class Value>
class Awaited {
 public:
  // `host` outlives all copies.
  explicit Awaited(Host* host) : host_(host) {}

  void Set(Value value) const {
    {
      const std::lock_guard lock(state_->mutex);
      state_->value = std::move(value);
    }
    wakeup_->Notify();
  }

  // Nothing if the value has not been set within `time`.
  std::optional<Value> WaitFor(absl::Duration time) const {
    const absl::Duration deadline = host_->Now() + time;
    while (true) {
      {
        const std::lock_guard lock(state_->mutex);
        if (state_->value || host_->Now() >= deadline) return state_->value;
      }
      wakeup_->Wait(deadline - host_->Now());
    }
  }

 private:
  struct State {
    std::mutex mutex;
    std::optional<Value> value;
  };

  Host* host_;
  std::shared_ptr<Wakeup> wakeup_ = host_->MakeWakeup();
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace stele::server
