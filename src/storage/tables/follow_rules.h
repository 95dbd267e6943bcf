// What the record of following allows (docs/internals/follow.md). Pure.
#pragma once

#include "absl/status/status.h"
#include "proto/follow.pb.h"

namespace stele::storage {

// Whether clients' changes are decided by this cluster.
inline bool ServesAlone(const stelepb::FollowPlan& plan) {
  return plan.phase() == stelepb::FollowPlan::ALONE ||
         plan.phase() == stelepb::FollowPlan::PROMOTED;
}

// Whether changes come from the source.
inline bool TakesCopies(const stelepb::FollowPlan& plan) {
  return plan.halt().empty() && (plan.phase() == stelepb::FollowPlan::FOLLOWING ||
                                 plan.phase() == stelepb::FollowPlan::FREEZING);
}

inline bool HasReadableKeys(const stelepb::FollowState& state) {
  return !state.copy().is_missing() && !state.copy().has_load();
}

inline absl::Status IncompleteCopyError() {
  return absl::FailedPreconditionError(
      "stele: the copy of the followed cluster is not complete; see `stele follow status`");
}

// The answer to a FollowCommand that was made for an earlier state.
inline absl::Status FollowStateChangedError() {
  return absl::AbortedError("stele: the state of following has changed");
}

// The answer to a revision that the source cannot have made from the keys here.
inline absl::Status RevisionDoesNotFitError() {
  return absl::FailedPreconditionError("stele: the revision does not fit the keys of the copy");
}

}  // namespace stele::storage
