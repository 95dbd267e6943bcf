// The pace and the timeout of a command that asks the cluster until something has happened.
#pragma once

#include "absl/time/clock.h"
#include "src/client/boot_time.h"

namespace stele::cli {

// A step of the wall clock does not move the timeout.
class Poll {
 public:
  Poll(absl::Duration interval, absl::Duration timeout) : interval_(interval), timeout_(timeout) {}

  // Sleeps before the next attempt. Returns false immediately if the timeout has passed.
  bool Wait() const {
    if (client::BootTime() - began_ >= timeout_) return false;
    absl::SleepFor(interval_);
    return true;
  }

  // Starts the timeout again.
  void NoteProgress() { began_ = client::BootTime(); }

 private:
  const absl::Duration interval_;
  const absl::Duration timeout_;
  absl::Duration began_ = client::BootTime();
};

}  // namespace stele::cli
