#include "src/stele/fleet/project_rollback.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/fleet/health/release_report.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/handover.h"
#include "src/fleet/scheduler/release_start.h"
#include "src/fleet/scheduler/releases.h"
#include "src/fleet/scheduler/saved_jobs.h"
#include "src/stele/fleet/release_runner.h"

namespace stele::fleet {
namespace {

// Another project may have taken a domain, and an image may be lost.
absl::Status CheckCanReturn(const FleetState& state, const Job& old) {
  const ContainerSpec& spec = old.current.spec.container;
  for (const auto& [name, stored] : state.jobs) {
    if (stored.job && name != old.name &&
        stored.job->current.spec.container.project != spec.project &&
        SharesIngress(old.current.spec, stored.job->current.spec)) {
      return cli::Failure(cli::kExitError, absl::StrCat("nothing has changed, because ", name,
                                                        " now has a domain or a port of ", old.name,
                                                        "; remove it there first"));
    }
  }
  if (spec.image_id.empty() || !NeededImages(state)[spec.image_id].holders.empty()) {
    return absl::OkStatus();
  }
  return cli::Failure(
      cli::kExitError,
      absl::StrCat("nothing has changed, because no host that is up has the former image of ",
                   old.name, "; start one that has it, or build that version again"));
}

struct RollbackReport {
  std::vector<JobChange> changes;
  Strings stopped;
  Strings warnings;
};

absl::StatusOr<RollbackReport> ReviewRollback(const FleetState& state,
                                              const StoredProject& project) {
  RollbackReport report;
  for (const ReleaseStep& step : project.release->steps) {
    const std::string work = WorkOf(project, step);
    const Job* job = JobNamed(state, step.job);
    const Job* old = project.InBaseline(step.job);
    if (work == "stop") report.stopped.push_back(step.job);
    if (work.empty() && job != nullptr && job->current.kind == JobKind::kTask && !Runs(job, old)) {
      report.warnings.push_back(
          absl::StrCat("what the one-time task ", step.job, " has done is not undone"));
    }
    if (work.empty() || old == nullptr) continue;
    STELE_TRY(CheckCanReturn(state, *old));
    JobChange& change = report.changes.emplace_back(JobChange{std::nullopt, *old});
    if (job == nullptr) continue;
    change.before = *job;
    change.after.ends_at = job->ends_at;
    if (step.count != job->count) change.after.count = job->count;
    if (work == "return" && KeepsData(job->current.spec.container)) {
      report.warnings.push_back(step.job + " gets its former version, but its data stays as it is");
    }
  }
  if (report.changes.empty() && report.stopped.empty() && !project.release->earlier.jobs.empty()) {
    report.warnings.push_back(
        absl::StrCat("the services already run release ", project.release->baseline.number,
                     "; another rollback goes to release ", project.release->earlier.number));
  }
  return report;
}

}  // namespace

absl::Status RollBackProject(cli::Session& session, const std::string& name,
                             const DeployFlags& flags) {
  while (true) {
    STELE_TRY_ASSIGN(const FleetState state, LoadFleet(session));
    const absl::StatusOr<StoredProject> project = BeginRollback(state, name);
    if (!project.ok()) {
      return cli::Failure(cli::kExitError, Printable(std::string(project.status().message())));
    }
    STELE_TRY_ASSIGN(const RollbackReport report, ReviewRollback(state, *project));
    ReleaseRunner runner(session, state, name, *project);
    if (!flags.dry_run) {
      if (!runner.obstacle().empty()) {
        const std::string message = "cannot roll a project back: " + runner.obstacle();
        return cli::WithMissingGrants(absl::PermissionDeniedError(message), CallerOf(session),
                                      GrantsToWrite({ReleaseKey(name)}));
      }
      STELE_TRY_ASSIGN(const bool is_committed, runner.Commit());
      if (!is_committed) continue;
    }
    for (const std::string& warning : report.warnings) cli::Warn(warning);
    for (const JobChange& change : report.changes) PrintChange(change, flags);
    PrintStopped(report.stopped, flags.dry_run);
    runner.PrintSteps();
    if (flags.dry_run) return absl::OkStatus();
    return ConcludeJobs(session, flags.wait, runner.Await(flags.wait), report.changes);
  }
}

absl::StatusOr<bool> WithdrawFromRelease(cli::Session& session, const FleetState& state,
                                         const std::string& name, bool dry_run) {
  const Job* job = JobNamed(state, name);
  const std::string project_name = job == nullptr ? "" : job->current.spec.container.project;
  const StoredProject* project = ProjectNamed(state, project_name);
  if (project == nullptr || project->release->state == Release::State::kSucceeded ||
      project->release->is_rollback) {
    return false;
  }
  Release release = *project->release;
  const auto step = std::ranges::find(release.steps, name, &ReleaseStep::job);
  if (step == release.steps.end() || !ChangesVersion(*project, *step) ||
      !RunsExactly(job, project->InBaseline(name))) {
    return false;
  }
  if (step->state == ReleaseStep::State::kWaiting && !release.GoesBack() && !dry_run) {
    step->state = ReleaseStep::State::kWithdrawn;
    STELE_TRY_ASSIGN(const bool is_written,
                     CommitChain(session, {ReleaseChange(project_name, *project, release)}));
    if (!is_written) return cli::Failure(cli::kExitError, "the release has moved on; try again");
  }
  cli::Warn(absl::StrCat(name, " already has its version from before release ", release.number,
                         ", and keeps it"));
  return true;
}

}  // namespace stele::fleet
