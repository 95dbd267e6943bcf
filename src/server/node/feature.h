// How backup, following, quotas and other features take part in the life of a member.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

struct MetricValues;

// Any hook may be empty. ClusterMember calls each in the order in which features were attached.
struct Feature {
  // On the apply thread, before watches hear of the same change.
  std::function<void(const storage::ApplyOutput&)> applied = {};
  std::function<void()> store_replaced = {};
  std::function<void()> settings_changed = {};  // also after store_replaced

  // Once the member has caught up, and before it serves clients. After an error, all features are
  // prepared again, unless it `is_final`.
  std::function<absl::Status()> prepare = {};
  std::function<bool(const absl::Status&)> is_final = {};

  // Any thread.
  std::function<void(MetricValues*)> report = {};

  // Raft still runs during both. The first comes before leadership is handed over, and the second
  // after the last client has gone.
  std::function<void()> stop = {};
  std::function<void()> drained = {};
};

}  // namespace stele::server
