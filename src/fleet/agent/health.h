// Judges one run of a container by the results of its checks. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "src/fleet/agent/machine.h"

namespace stele::fleet {

class Health {
 public:
  enum class Verdict {
    kUnknown,  // no check has ended yet
    kStarting,
    kReady,
    kClosed,   // without a health check: the port does not accept connections, though it should
    kFailing,  // the health check has failed for good, so the container is to be restarted
  };

  Health(const ContainerSpec& spec, Uptime started_at);

  // kNever while a check is under way, and for a container that needs none.
  Uptime check_at() const { return check_at_; }
  void BeginCheck() { check_at_ = kNever; }
  void EndCheck(const absl::Status& result, Uptime now);

  Verdict verdict() const { return verdict_; }
  Uptime ready_since() const { return ready_since_; }
  const std::string& message() const { return message_; }

 private:
  bool is_explicit_;
  absl::Duration interval_;
  int64_t retries_;
  absl::Duration start_interval_;  // grows until the first success
  Uptime start_deadline_;
  Uptime check_at_;
  Uptime ready_since_;
  Verdict verdict_ = Verdict::kUnknown;
  int64_t failed_checks_ = 0;
  std::string message_;
};

}  // namespace stele::fleet
