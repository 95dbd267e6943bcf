#include "src/fleet/scheduler/rollout.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/deployment.h"

namespace stele::fleet {

std::optional<Action> HaltFailedRollout(const Job& job, const std::vector<Placed>& instances) {
  const UpdatePolicy& policy = job.current.spec.update;
  if (job.rollout != Job::Rollout::kInProgress || !job.previous || !job.previous->completed ||
      policy.on_failure == UpdatePolicy::OnFailure::kContinue) {
    return std::nullopt;
  }
  std::set<int64_t> slots;
  int64_t failures = 0;
  const Placed* example = nullptr;
  for (const Placed& placed : instances) {
    const Assignment& assignment = *placed.assignment;
    slots.insert(assignment.slot);
    if (!assignment.stop && assignment.version == job.current.number && placed.IsFailing()) {
      ++failures;
      example = &placed;
    }
  }
  if (example == nullptr || 100 * failures <= policy.max_failure_percent * std::ssize(slots)) {
    return std::nullopt;
  }
  Job halted = job;
  halted.rollout = Job::Rollout::kPaused;
  halted.reason = absl::StrCat("version ", job.current.number, " failed on ",
                               example->assignment->host, ": ", example->status->message);
  if (policy.on_failure == UpdatePolicy::OnFailure::kRollback) {
    halted = *RollBack(job, halted.reason);
    halted.previous.reset();  // `rollback` must not bring back what has failed
  }
  return Action{.description = absl::StrCat("halting ", job.name, ": ", halted.reason),
                .job = halted};
}

Action CompleteRollout(const Job& job) {
  Job complete = job;
  complete.rollout = Job::Rollout::kComplete;
  complete.current.completed = true;
  return {.description = absl::StrCat(job.name, " runs version ", job.current.number),
          .job = std::move(complete)};
}

}  // namespace stele::fleet
