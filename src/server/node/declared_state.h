// Compares a pod's cluster with what its chart declares in --declared-dir (docs/helm.md). Applies a
// new password and a lower size, and reports the other differences.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "src/server/node/cluster_member.h"
#include "src/server/runtime/repeating_task.h"

namespace stele::server {

// Another surplus pod may remove this pod's member before Kubernetes stops it, and the member must
// not return then. Returns false as soon as `give_up` returns true.
bool WaitWhileScaledDown(const Options& options, Host& host, const std::function<bool()>& give_up);

// Does nothing without --declared-dir.
class DeclaredState {
 public:
  // All outlive this object.
  DeclaredState(const Options* options, ClusterMember* member, Lifecycle* lifecycle);

  // Continues on a thread of its own. REQUIRES: the member has caught up
  void Watch();
  // When the pod is told to stop. May wait for minutes, while the member still serves.
  void LeaveIfScaledDown() const;

 private:
  absl::Status RunOnce();
  absl::Status FollowPassword();
  absl::Status ApplyIfChanged(const std::string& password) const;
  bool Matches(const std::string& password, const std::string& hash) const;

  const Options& options_;
  const BlockingReplica replica_;
  Lifecycle& lifecycle_;

  // These belong to the thread. Hashing is slow, so it happens only after a change.
  std::string password_;
  std::string root_hash_;
  absl::Duration report_password_at_ = absl::InfiniteDuration();

  std::mutex mutex_;
  std::vector<std::string> differences_;  // guarded by mutex_
  std::unique_ptr<RepeatingTask> task_;
};

}  // namespace stele::server
