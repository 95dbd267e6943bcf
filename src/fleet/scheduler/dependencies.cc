#include "src/fleet/scheduler/dependencies.h"

#include <algorithm>

namespace stele::fleet {
namespace {

bool Meets(const Placed& placed, Dependency::Condition condition) {
  const bool has_succeeded = placed.assignment->finished && placed.IsStable();
  switch (condition) {
    case Dependency::Condition::kStarted:
      return placed.assignment->finished || (placed.status != nullptr && placed.status->has_run);
    case Dependency::Condition::kHealthy:
      return has_succeeded || placed.Is(InstanceStatus::State::kReady);
    case Dependency::Condition::kCompleted:
      return has_succeeded;
  }
  return false;
}

bool IsMet(Planning& planning, const Dependency& dependency) {
  const auto stored = planning.state.jobs.find(dependency.job);
  if (stored == planning.state.jobs.end() || !stored->second.job) return false;
  const Job& job = *stored->second.job;
  if (job.rollout == Job::Rollout::kPaused) return false;
  const int64_t wanted = job.global ? 1 : CountAt(job, planning.timing.now);
  const auto meeting =
      std::ranges::count_if(planning.cluster.instances()[job.name], [&](const Placed& placed) {
        return placed.staying && placed.assignment->container == job.current.spec.container &&
               Meets(placed, dependency.condition);
      });
  return meeting >= (dependency.condition == Dependency::Condition::kCompleted
                         ? wanted
                         : std::min<int64_t>(wanted, 1));
}

}  // namespace

std::optional<Dependency> AwaitedBy(Planning& planning, const Job& job) {
  const JobSpec& spec = job.current.spec;
  if (spec.after.empty() || job.rollout != Job::Rollout::kInProgress) return std::nullopt;
  if (std::ranges::any_of(planning.cluster.instances()[job.name], [&job](const Placed& placed) {
        return placed.assignment->version == job.current.number && !placed.assignment->stop;
      })) {
    return std::nullopt;
  }
  const auto unmet = std::ranges::find_if(
      spec.after, [&planning](const Dependency& each) { return !IsMet(planning, each); });
  return unmet == spec.after.end() ? std::nullopt : std::optional(*unmet);
}

}  // namespace stele::fleet
