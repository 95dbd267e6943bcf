#include "src/fleet/scheduler/release_images.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

std::string IdOfSending(const PushedImage& image) {
  return absl::StrCat(image.id, "@", image.mod_revision);
}

bool Has(const Job* job, const PushedImage& image) {
  return job != nullptr && job->current.spec.container.image_id == image.id;
}

bool WasLeftByRelease(const FleetState& state, const StoredProject* project,
                      const PushedImage& image) {
  if (project == nullptr) return false;
  const Release& release = *project->release;
  const auto has_left = [&](const ReleaseStep& step) {
    const Job* job = JobNamed(state, step.job);
    if (!Has(project->Saved(step.target), image)) return false;
    if (!release.GoesBack()) {
      return job != nullptr && job->current.number < step.version && !Has(job, image);
    }
    const bool is_rerun = step.restarts && job != nullptr && job->current.kind == JobKind::kTask;
    return is_rerun || !Has(project->InBaseline(step.job), image);
  };
  return IsAmong(IdOfSending(image), release.withdrawn) ||
         (image.mod_revision < project->mod_revision &&
          std::ranges::any_of(release.steps, has_left));
}

bool WasLeftByJob(const StoredJob& stored, const PushedImage& image) {
  const Job& job = *stored.job;
  return job.rollout == Job::Rollout::kRolledBack && image.mod_revision < stored.mod_revision &&
         job.previous && job.previous->spec.container.image_id == image.id && !Has(&job, image);
}

// Whether a job that waits for the task has gone back since the task's record was last written.
bool WasLeftByDependent(const FleetState& state, const std::string& task) {
  return std::ranges::any_of(state.jobs, [&](const auto& each) {
    const std::optional<Job>& other = each.second.job;
    return other && other->rollout == Job::Rollout::kRolledBack &&
           each.second.mod_revision > state.jobs.at(task).mod_revision &&
           std::ranges::contains(other->current.spec.after, task, &Dependency::job);
  });
}

}  // namespace

bool IsWithdrawn(const FleetState& state, const std::string& project, const PushedImage& image) {
  return WasLeftByRelease(state, ProjectNamed(state, project), image) ||
         std::ranges::any_of(JobsOfProject(state, project), [&](const std::string& job) {
           return WasLeftByJob(state.jobs.at(job), image);
         });
}

Strings WithdrawnImages(const FleetState& state, const std::string& project) {
  Strings withdrawn;
  for (const auto& [name, image] : state.images) {
    if (IsWithdrawn(state, project, image)) withdrawn.push_back(IdOfSending(image));
  }
  return withdrawn;
}

const PushedImage* LastSentImage(const FleetState& state, const ContainerSpec& spec) {
  const PushedImage* last = nullptr;
  for (const std::string& name :
       {ProjectImageName(spec.image, spec.project), CanonicalImageName(spec.image)}) {
    const auto found = state.images.find(name);
    if (found == state.images.end() || spec.pull == ContainerSpec::Pull::kAlways) continue;
    if (last == nullptr || found->second.mod_revision > last->mod_revision) last = &found->second;
  }
  return last;
}

bool IsWithdrawnTask(const FleetState& state, const Job& job) {
  const ContainerSpec& spec = job.current.spec.container;
  const PushedImage* last = LastSentImage(state, spec);
  if (job.current.kind != JobKind::kTask || last == nullptr || !Has(&job, *last)) return false;
  return IsWithdrawn(state, spec.project, *last) ||
         (ProjectNamed(state, spec.project) == nullptr && WasLeftByDependent(state, job.name) &&
          last->mod_revision < state.jobs.at(job.name).mod_revision);
}

std::optional<PushedImage> ImageWithoutBuild(const FleetState& state, const JobRequest& job) {
  const ContainerSpec& spec = job.spec.container;
  const PushedImage* last = LastSentImage(state, spec);
  if (last == nullptr) return std::nullopt;
  const StoredProject* project = ProjectNamed(state, spec.project);
  const bool is_wanted =
      last->name == CanonicalImageName(spec.image) ||
      (project != nullptr && std::ranges::any_of(project->release->steps, [&](const auto& step) {
         return Has(project->Saved(step.target), *last);
       }));
  if (spec.project.empty() || (is_wanted && !IsWithdrawn(state, spec.project, *last))) {
    return *last;
  }
  // A new service gets what the others have under that name.
  Strings holders = JobsOfProject(state, spec.project);
  if (IsAmong(job.name, holders)) holders.insert(holders.begin(), job.name);
  for (const std::string& holder : holders) {
    const Job& other = *JobNamed(state, holder);
    const bool is_withdrawn = IsWithdrawnTask(state, other);
    if (is_withdrawn && holder != job.name) continue;
    // A withdrawn task that has failed gives way to the one whose result the data still has.
    const bool has_failed = is_withdrawn && !other.current.completed && other.previous;
    const ContainerSpec& kept = (has_failed ? *other.previous : other.current).spec.container;
    if (kept.image == spec.image && !kept.image_id.empty()) {
      return PushedImage{.name = last->name, .id = kept.image_id, .arch = kept.image_arch};
    }
  }
  return *last;
}

}  // namespace stele::fleet
