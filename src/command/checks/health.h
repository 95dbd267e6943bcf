// Judges one run of a container by the results of its checks. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "src/command/system/uptime.h"

namespace stele {

struct HealthRules {
  bool has_check = true;
  bool is_explicit = true;  // false if only a port is tried
  absl::Duration interval = {};
  int64_t retries = 0;
  absl::Duration start_period = {};   // of an explicit check
  absl::Duration ready_timeout = {};  // without an explicit check, or with data
};

class Health {
 public:
  enum class Verdict {
    kUnknown,  // no check has ended yet
    kStarting,
    kReady,
    kClosed,   // it should be ready and is not, but is left running
    kFailing,  // the health check has failed for good, so the container is to be restarted
  };

  // A container with data may be setting it up or recovering it, so it is never kFailing before it
  // has been ready.
  Health(const HealthRules& rules, Uptime started_at, bool has_data = false);

  // kNever while a check is under way, and for a container that needs none.
  Uptime check_at() const { return check_at_; }
  void BeginCheck() { check_at_ = kNever; }
  void EndCheck(const absl::Status& result, Uptime now);

  Verdict verdict() const { return verdict_; }
  Uptime ready_since() const { return ready_since_; }
  const std::string& message() const { return message_; }

 private:
  bool is_explicit_;
  bool is_spared_;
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

}  // namespace stele
