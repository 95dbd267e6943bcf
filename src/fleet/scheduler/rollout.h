// The scheduler's changes to a job's own record, such as the end or the halt of a rollout. A plan
// that changes the record leaves the job's instances to the next plan.
#pragma once

#include <optional>
#include <vector>

#include "src/fleet/scheduler/cluster.h"
#include "src/fleet/scheduler/plan.h"

namespace stele::fleet {

// Pauses or rolls back the job if too many of its new instances fail. One that
// `must_complete` fails only when it is not tried again, and is paused also in its first version.
std::optional<Action> HaltFailedRollout(const Job& job, const std::vector<Placed>& instances,
                                        bool must_complete);

// Ties the current version to the image that the first of its instances has got.
std::optional<Action> PinImage(const Job& job, const std::vector<Placed>& instances);

// Marks an undecided job as a one-time task once it has exited with code 0.
std::optional<Action> NoticeTask(const Job& job, const std::vector<Placed>& instances,
                                 absl::Time now);

// Records the instances that the job's duration has ended, because their hosts keep their output.
std::optional<Action> NoteEnd(const Job& job, const std::vector<Placed>& instances, absl::Time now);

// For a job with a schedule: starts the run that is due, unless the last one is still going on.
std::optional<Action> BeginRun(const Job& job, const std::vector<Placed>& instances,
                               absl::Time now);

// Ends the rollout of a job whose instances are all up to date and stable.
Action CompleteRollout(const Job& job);

}  // namespace stele::fleet
