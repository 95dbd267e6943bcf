// The agent's /metrics, which describe the whole fleet.
#pragma once

#include <mutex>
#include <string>

#include "src/command/records/client_calls.h"
#include "src/fleet/agent/machine.h"

namespace stele::fleet {

class MetricsPage {
 public:
  // An error if the store does not answer: old figures would hide an outage. Thread-safe.
  absl::StatusOr<std::string> Text(client::Client& client);

 private:
  std::mutex mutex_;
  absl::StatusOr<std::string> text_;  // guarded by mutex_
  Uptime expires_at_;                 // guarded by mutex_
};

}  // namespace stele::fleet
