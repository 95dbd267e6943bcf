#include "src/fleet/scheduler/saved_jobs.h"

#include <algorithm>

#include "src/fleet/model/data.h"
#include "src/fleet/model/deployment.h"
#include "src/fleet/model/records.h"

namespace stele::fleet {

std::string SaveVersion(StoredProject& project, const Job& job, const JobVersion& version) {
  constexpr size_t kDigits = 20;
  const Job saved = {.name = job.name,
                     .current = version,
                     .count = job.count,
                     .global = job.global,
                     .duration = job.duration};
  std::string id = job.name + "/" + Sha256Hex(Encode(saved)).substr(0, kDigits);
  if (project.Saved(id) == nullptr) project.saved[id] = {saved};
  return id;
}

std::string SaveRequest(StoredProject& project, const JobRequest& request) {
  Job job = Deploy(std::nullopt, request, absl::UnixEpoch());
  job.current.spec.container.generation = 0;
  return SaveVersion(project, job, job.current);
}

JobRequest RequestOf(const Job& saved) {
  return {saved.name,     saved.current.spec,    std::nullopt,      saved.global,
          saved.duration, saved.current.sharers, saved.current.kind};
}

bool Runs(const Job* job, const Job* saved) {
  return job != nullptr && saved != nullptr && IsSameSpec(job->current.spec, saved->current.spec);
}

bool RunsExactly(const Job* job, const Job* saved) {
  return Runs(job, saved) && std::ranges::includes(job->current.images, saved->current.images);
}

bool HasRevertedItself(const Job& job) {
  return job.rollout == Job::Rollout::kRolledBack && !job.failed_instance.empty();
}

bool IsProven(const Job& job) {
  return job.current.completed || !job.current.spec.schedule.empty() ||
         (job.count == 0 && !job.global);
}

bool CanRevert(const StoredProject& project) {
  return std::ranges::any_of(project.release->baseline.jobs, [&project](const auto& each) {
    const Job* saved = project.Saved(each.second);
    return saved != nullptr && IsProven(*saved);
  });
}

bool WasChangedOutside(const FleetState& state, const StoredProject& project,
                       const ReleaseStep& step) {
  const Job* job = JobNamed(state, step.job);
  const Job* old = project.InBaseline(step.job);
  if (job == nullptr) {
    const bool has_existed = !step.from.empty() || step.version != 0;
    const bool is_removed = (step.removes && step.state != ReleaseStep::State::kReturned) ||
                            (project.release->GoesBack() && old == nullptr);
    return state.jobs.contains(step.job) || (has_existed && !is_removed);
  }
  const Job* target = project.Saved(step.target);
  if (Runs(job, target) || Runs(job, project.Saved(step.from)) || Runs(job, old)) return false;
  const bool was_updating =
      project.Saved(step.from) != nullptr && !project.Saved(step.from)->current.completed;
  if (was_updating && HasRevertedItself(*job) &&
      job->current.number < project.Saved(step.from)->current.number) {
    return false;
  }
  if (target == nullptr) return true;
  // The job may still have the domains and ports that it passes on.
  JobSpec spec = job->current.spec;
  spec.domains = target->current.spec.domains;
  spec.container.ports = target->current.spec.container.ports;
  return !IsSameSpec(spec, target->current.spec);
}

bool ChangesVersion(const StoredProject& project, const ReleaseStep& step) {
  return !step.target.empty() &&
         (step.restarts || !Runs(project.Saved(step.from), project.Saved(step.target)));
}

bool WasScaled(const StoredProject& project, const ReleaseStep& step, const Job& job) {
  const auto has_count = [&job](const Job* saved) {
    return saved != nullptr && saved->count == job.count;
  };
  if (has_count(project.InBaseline(step.job))) return false;
  return step.state == ReleaseStep::State::kReturned ||
         (step.count != job.count &&
          (project.release->is_rollback || !has_count(project.Saved(step.from))));
}

const ReleaseStep* PendingStep(const FleetState& state, const Job& job) {
  const StoredProject* project = ProjectNamed(state, job.current.spec.container.project);
  if (project == nullptr || project->release->GoesBack()) return nullptr;
  const ReleaseStep* step = project->release->StepOf(job.name);
  return step != nullptr && step->state == ReleaseStep::State::kWaiting && !step->from.empty() &&
                 ChangesVersion(*project, *step) && !WasChangedOutside(state, *project, *step)
             ? step
             : nullptr;
}

}  // namespace stele::fleet
