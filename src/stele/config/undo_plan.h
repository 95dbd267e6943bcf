// The plan that reverses one revision and leaves later ones alone.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/stele/config/change_plan.h"

namespace stele::client {

struct UndoPlan {
  // For the keys that are still as the revision left them. It guards only these.
  ChangePlan plan;
  // The keys that are now neither as the revision left them nor as they were before it.
  std::vector<std::string> conflicts;
  // One of the revision's changes, for its time, user and message. Empty with etcd.
  stelepb::Change stamp;
};

// Considers only the keys in `range`, and treats leases as PlanRevert does. NotFound: the revision
// changed none of them.
absl::StatusOr<UndoPlan> PlanUndo(const Caller& caller, const KeyRange& range,
                                  std::int64_t revision, bool includes_leased, PlanSize size);

// A line for each of the first conflicts, which says who has changed the key again. The arguments
// are those of PlanUndo.
std::string ConflictLines(const Caller& caller, const KeyRange& range, std::int64_t revision,
                          const UndoPlan& undo);

}  // namespace stele::client
