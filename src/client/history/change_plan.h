// Changes that are shown first and then made in one revision, unless the keys change in between.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/client/history/key_diff.h"
#include "src/client/history/stele_calls.h"

namespace stele::client {

// The limit of Stele.Commit.
inline constexpr std::size_t kPlannedKeysMax = 10'000;

struct ChangePlan {
  KeyRange range;
  std::int64_t revision = 0;   // at which the range was read
  std::int64_t key_count = 0;  // of the range at that revision
  std::vector<KeyChange> changes;
  // Keys that are left as they are because of a lease.
  std::vector<std::string> skipped;
};

// Restores the values and leases that the range had at `revision`. A key whose lease of that time
// has ended is skipped: restoring it would bring back a lock or a registration that nobody holds.
absl::StatusOr<ChangePlan> PlanRevert(const Caller& caller, const KeyRange& range,
                                      std::int64_t revision);

// Gives the `wanted` keys, all of which are in the range, their values. Keys keep their leases.
// `prunes` also deletes the other keys of the range, but skips those with a lease.
absl::StatusOr<ChangePlan> PlanValues(const Caller& caller, const KeyRange& range,
                                      const std::map<std::string, std::string>& wanted,
                                      bool prunes);

// Returns the new revision. Aborted: the range has changed since the plan was made, and nothing was
// written. REQUIRES: the plan has changes
absl::StatusOr<std::int64_t> CommitPlan(const Caller& caller, const ChangePlan& plan);

}  // namespace stele::client
