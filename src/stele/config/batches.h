// A plan that is written in several revisions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "src/stele/config/change_plan.h"

namespace stele::client {

// It holds every value, so a compaction between two batches does no harm.
class Batches {
 public:
  // Changes nothing. Checks each batch with the server, so that a missing permission is found
  // before the first write, and makes the batches smaller if the server's limits demand it.
  // `on_checked` gets the number of keys in each.
  static absl::StatusOr<Batches> Split(const Caller& caller, ChangePlan plan, std::int64_t keys_max,
                                       absl::FunctionRef<void(std::int64_t)> on_checked);

  const ChangePlan& plan() const { return plan_; }
  std::size_t size() const { return bounds_.size() - 1; }
  // CommitPlan refuses it if one of its keys has changed since the whole plan was made.
  ChangePlan At(std::size_t index) const { return Part(bounds_[index], bounds_[index + 1]); }

 private:
  explicit Batches(ChangePlan plan) : plan_(std::move(plan)) {}

  ChangePlan Part(std::size_t begin, std::size_t end) const;

  ChangePlan plan_;
  std::vector<std::size_t> bounds_ = {0};  // indices of the plan's changes
};

}  // namespace stele::client
