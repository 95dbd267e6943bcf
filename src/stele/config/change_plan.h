// Changes that are shown first and then made in one revision, unless the keys change in between.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "src/command/stele_calls.h"
#include "src/stele/config/key_diff.h"

namespace stele::client {

// The limit of Stele.Commit.
inline constexpr std::size_t kPlannedKeysMax = 10'000;

struct ChangePlan {
  KeyRange range;
  std::int64_t revision = 0;   // at which the range was read
  std::int64_t key_count = 0;  // of the range at that revision
  // In key order.
  std::vector<KeyChange> changes;
  // Keys that are left as they are because of a lease.
  std::vector<std::string> skipped;
  // The first key that PlanValues was to give a value and that has a lease, or empty.
  std::string leased_key;
  std::string message;
  // Whether a change of any key in the range makes the plan out of date, or only one of a key that
  // the plan writes.
  bool guards_range = true;
  bool omits_own_records = false;  // that would otherwise change (own_records.h)
};

// How large a plan may be.
enum class PlanSize : std::uint8_t { kOneRevision, kBatches };

// Whether the error says that a plan does not fit in one revision.
bool IsTooLargeForOneRevision(const absl::Status& status);

// Collects the changes of a plan in key order, up to its size.
class Planner {
 public:
  Planner(const KeyRange& range, PlanSize size) : size_(size) { plan_.range = range; }

  absl::Status Add(KeyChange change);
  // Adds a change that restores an earlier version, or skips it for a lease as PlanRevert does.
  absl::Status Restore(const Caller& caller, KeyChange change, bool includes_leased);
  void Skip(const std::string& key) { plan_.skipped.push_back(key); }
  // Whether the key is one of Stele's own that the range does not name. The plan notes that.
  bool Omits(const std::string& key);
  // The range had `key_count` keys at `revision`.
  ChangePlan Finish(std::int64_t revision, std::int64_t key_count);

 private:
  const PlanSize size_;
  ChangePlan plan_;
  std::size_t bytes_ = 0;
  std::map<std::int64_t, bool> lease_exists_ = {{0, true}};
};

// Restores the values that the range had at `revision`. A key that has a lease, or had one at that
// revision, is skipped: it is a lock or a registration, and belongs to the lease's holder.
// `includes_leased` restores these too, with their leases, unless the lease of that time has ended.
absl::StatusOr<ChangePlan> PlanRevert(const Caller& caller, const KeyRange& range,
                                      std::int64_t revision, bool includes_leased = false,
                                      PlanSize size = PlanSize::kOneRevision);

using KeyFilter = std::function<bool(const std::string& key)>;

// Gives the `wanted` keys, all of which are in the range, their values. Keys keep their leases.
// Deletes the other keys of the range that `prunes` selects, but skips those with a lease. `prunes`
// may be null.
absl::StatusOr<ChangePlan> PlanValues(const Caller& caller, const KeyRange& range,
                                      const std::map<std::string, std::string>& wanted,
                                      const KeyFilter& prunes,
                                      PlanSize size = PlanSize::kOneRevision);

// Returns the new revision. Aborted: the range has changed since the plan was made, and nothing was
// written. Leased keys that the plan does not write may change. REQUIRES: the plan has changes
absl::StatusOr<std::int64_t> CommitPlan(const Caller& caller, const ChangePlan& plan);

// Changes nothing, and returns the error with which the server would refuse the plan: for its size,
// a missing permission or a lack of space. REQUIRES: the plan has changes
absl::Status CheckPlan(const Caller& caller, const ChangePlan& plan);

// The part of CheckPlan that is about space.
absl::Status CheckQuota(const Caller& caller, const ChangePlan& plan);

// Aborted: the keys that the plan guards have changed since it was made.
absl::Status CheckUnchanged(const Caller& caller, const ChangePlan& plan);

}  // namespace stele::client
