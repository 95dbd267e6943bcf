// A wrapper that restarts a failed program, such as `elect --again`, would hide the failure from an
// enclosing `exec --rollout`. It reports it instead, also through other programs between the two.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/base/descriptor.h"

namespace stele::supervisor {

// Receives the reports of one run.
class InnerFailures {
 public:
  // Call it once, before the other methods.
  absl::Status Open();

  // NAME=VALUE for the program's environment.
  std::string Variable() const;
  // The latest report of the last seconds, or nothing. It expires, because a leader that has failed
  // once may stand by for good.
  std::string Recent(absl::Duration now);

 private:
  // Every local user can send to an abstract socket, so a report must begin with this.
  std::string secret_;
  Descriptor socket_;
  std::string reason_;
  absl::Duration expires_at_;
};

// Does nothing outside a rollout, and never blocks.
void ReportToEnclosingRollout(const std::string& reason);

}  // namespace stele::supervisor
