// The background tasks of a member that keep failing, for its report. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace stele::server {

class TaskFailures {
 public:
  // The outcome of a run. `what` names the task, as in "cannot renew this member's certificates".
  void Note(const std::string& what, const absl::Status& status, absl::Duration now) {
    const std::lock_guard lock(mutex_);
    if (status.ok()) {
      failures_.erase(what);
      return;
    }
    Failure& failure = failures_.try_emplace(what, Failure{now, ""}).first->second;
    if (now - failure.since >= kLasting) failure.text = what + ": " + std::string(status.message());
  }

  std::vector<std::string> Lasting() const {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> texts;
    for (const auto& [what, failure] : failures_) {
      if (!failure.text.empty()) texts.push_back(failure.text);
    }
    return texts;
  }

 private:
  static constexpr absl::Duration kLasting = absl::Seconds(20);

  struct Failure {
    absl::Duration since;
    std::string text;  // empty until it has lasted
  };

  mutable std::mutex mutex_;
  std::map<std::string, Failure> failures_;
};

}  // namespace stele::server
