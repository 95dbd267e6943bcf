#include "src/fleet/scheduler/dependencies.h"

#include <algorithm>

#include "src/fleet/scheduler/saved_jobs.h"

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

// Whether the current version only restarts the previous one. With the pull policy `always`, a
// restart may bring new code unless its image is pinned.
bool OnlyRestarts(const Job& job) {
  return job.previous && job.previous->completed &&
         IsSameSpec(job.previous->spec, job.current.spec) &&
         (job.current.spec.container.pull != ContainerSpec::Pull::kAlways ||
          !job.current.images.empty());
}

// Returns the step of an unfinished release that decides when this version starts, or null.
const ReleaseStep* GoverningStep(const FleetState& state, const Job& job) {
  const StoredProject* project = ProjectNamed(state, job.current.spec.container.project);
  if (project == nullptr || project->release->HasEnded()) return nullptr;
  const ReleaseStep* step = project->release->StepOf(job.name);
  if (step == nullptr || (step->target.empty() && !step->removes)) return nullptr;
  return Runs(&job, project->Saved(step->target)) || Runs(&job, project->Saved(step->from))
             ? step
             : nullptr;
}

// The old version of a dependency does not stand in for the new one that `job` was written for.
bool HasFailedSince(const FleetState& state, const std::string& dependency, const Job& job) {
  return HasRevertedItself(*JobNamed(state, dependency)) &&
         state.jobs.at(dependency).mod_revision > state.jobs.at(job.name).mod_revision;
}

}  // namespace

Dependency DependencyOn(const JobSpec& spec, const std::string& job) {
  const auto found = std::ranges::find(spec.after, job, &Dependency::job);
  return found == spec.after.end() ? Dependency{job, Dependency::Condition::kCompleted} : *found;
}

bool IsMet(const FleetState& state, const Cluster& cluster, const Dependency& dependency,
           absl::Time now) {
  if (JobNamed(state, dependency.job) == nullptr) return false;
  const Job& job = *JobNamed(state, dependency.job);
  if (job.rollout == Job::Rollout::kPaused) return false;
  const int64_t wanted = job.global ? 1 : CountAt(job, now);
  const auto meeting =
      std::ranges::count_if(cluster.InstancesOf(job.name), [&](const Placed& placed) {
        return placed.staying && placed.assignment->container == job.current.spec.container &&
               Meets(placed, dependency.condition);
      });
  return meeting >= (dependency.condition == Dependency::Condition::kCompleted
                         ? wanted
                         : std::min<int64_t>(wanted, 1));
}

std::optional<Dependency> AwaitedBy(Planning& planning, const Job& job) {
  const JobSpec& spec = job.current.spec;
  if (job.rollout != Job::Rollout::kInProgress) return std::nullopt;
  if (std::ranges::any_of(planning.cluster.instances()[job.name], [&job](const Placed& placed) {
        return placed.assignment->version == job.current.number && !placed.assignment->stop;
      })) {
    return std::nullopt;
  }
  if (OnlyRestarts(job) && !planning.cluster.MustComplete(job.name)) return std::nullopt;
  if (const ReleaseStep* step = GoverningStep(planning.state, job)) {
    if (step->state == ReleaseStep::State::kStarted || step->state == ReleaseStep::State::kDone) {
      return std::nullopt;
    }
    if (!step->awaits.empty()) return DependencyOn(spec, step->awaits);
    if (!spec.after.empty()) return spec.after.front();
  }
  const auto unmet = std::ranges::find_if(spec.after, [&](const Dependency& each) {
    return !IsMet(planning.state, planning.cluster, each, planning.timing.now) ||
           HasFailedSince(planning.state, each.job, job);
  });
  return unmet == spec.after.end() ? std::nullopt : std::optional(*unmet);
}

}  // namespace stele::fleet
