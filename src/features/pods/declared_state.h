// Compares a pod's cluster with what its chart declares in --declared-dir (docs/helm.md). Applies a
// new password, and reports the other differences.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "src/server/member/member.h"
#include "src/server/runtime/repeating_task.h"

namespace stele::server {

// The text of that file in --declared-dir, or nothing.
std::string Declared(const Options& options, const char* name);

// Does nothing without --declared-dir.
class DeclaredState {
 public:
  explicit DeclaredState(Member* member)
      : options_(member->common().options), replica_(member->blocking_replica()) {}

  // Continues on a thread of its own. REQUIRES: the member has caught up
  void Watch();
  bool is_watching() const { return task_ != nullptr; }
  void Stop() { task_.reset(); }
  // Any thread.
  std::vector<std::string> differences() const;

 private:
  absl::Status RunOnce();
  absl::Status FollowPassword();
  absl::Status ApplyIfChanged(const std::string& password) const;
  bool Matches(const std::string& password, const std::string& hash) const;

  const Options& options_;
  const BlockingReplica replica_;

  // These belong to the thread. Hashing is slow, so it happens only after a change.
  std::string password_;
  std::string root_hash_;
  absl::Duration report_password_at_ = absl::InfiniteDuration();

  mutable std::mutex mutex_;
  std::vector<std::string> differences_;  // guarded by mutex_
  std::unique_ptr<RepeatingTask> task_;
};

}  // namespace stele::server
