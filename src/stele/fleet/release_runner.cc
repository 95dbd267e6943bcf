#include "src/stele/fleet/release_runner.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/refusal.h"
#include "src/fleet/health/release_report.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/release_start.h"
#include "src/fleet/scheduler/releases.h"
#include "src/stele/fleet/logs_command.h"

namespace stele::fleet {

std::string ObstacleToRelease(cli::Session& session, const FleetState& state,
                              const std::string& project) {
  if (state.hosts.empty() && ProjectNamed(state, project) == nullptr) return "no host is up";
  if (MayWrite(session, ReleaseKey(project))) return "";
  return absl::StrCat(
      "that needs a grant with which a role can write any job: stele role grant-permission ROLE "
      "--prefix write ",
      kReleasesPrefix);
}

ReleaseRunner::ReleaseRunner(cli::Session& session, const FleetState& state, std::string name,
                             StoredProject project)
    : session_(session),
      name_(std::move(name)),
      project_(std::move(project)),
      obstacle_(ObstacleToRelease(session, state, name_)),
      is_new_(ProjectNamed(state, name_) == nullptr ||
              ProjectNamed(state, name_)->release != project_.release) {
  if (!obstacle_.empty()) project_.mod_revision = 0;
}

void ReleaseRunner::PrintSteps() const {
  const Release& release = *project_.release;
  if (release.HasEnded()) return;
  Strings steps;
  Strings stops;
  for (const ReleaseStep& step : release.steps) {
    const std::string work = WorkOf(project_, step);
    if (work.empty()) continue;
    Strings& list = work == "stop" ? stops : steps;
    list.insert(release.is_rollback ? list.begin() : list.end(), work + " " + step.job);
  }
  steps.insert(steps.end(), stops.begin(), stops.end());
  const std::string text = absl::StrCat(
      name_, ": the steps of release ", release.number,
      release.is_rollback ? absl::StrCat(", back to release ", release.baseline.number) : "", ": ",
      steps.empty() ? "none" : absl::StrJoin(steps, ", "));
  PrintStep(Printable(text));
}

absl::StatusOr<bool> ReleaseRunner::Commit() {
  if (!is_new_) return true;
  return CommitChain(session_, CommitOf(name_, project_));
}

absl::StatusOr<bool> ReleaseRunner::Advance(const FleetState& state) {
  const absl::Time now = absl::Now();
  auto [release, change] = AdvanceRelease(state, project_, Schedule(state, {now}), now);
  if (release == *project_.release && change.writes.empty()) return false;
  if (obstacle_.empty()) change.Append(ReleaseChange(name_, project_, release));
  if (!change.writes.empty()) {
    STELE_TRY_ASSIGN(const Outcome outcome, CommitFor(session_, change));
    if (!outcome.succeeded) return true;
    written_revision_ = outcome.revision;
  }
  project_.release = std::move(release);
  return true;
}

// Scripts expect the new jobs to exist when `apply --detach` returns. The scheduler would write
// the same records a moment later, and does so for a user who may write only the release.
absl::Status ReleaseRunner::TakeFirstSteps() {
  while (true) {
    const absl::StatusOr<FleetState> state = LoadFleet(session_);
    if (!state.ok() || ProjectNamed(*state, name_) == nullptr) return state.status();
    project_ = *ProjectNamed(*state, name_);
    const absl::StatusOr<bool> has_worked = Advance(*state);
    if (cli::IsRefusal(std::string(has_worked.status().message()))) return absl::OkStatus();
    if (!has_worked.value_or(false)) return has_worked.status();
  }
}

Verdict ReleaseRunner::Watch(Observation& seen) {
  if (!obstacle_.empty()) {
    if (seen.state.revision >= written_revision_) {
      const absl::Status advanced = Advance(seen.state).status();
      if (!advanced.ok()) return {Verdict::Kind::kFailed, std::string(advanced.message())};
    }
    return seen.state.revision < written_revision_ ? Verdict()
                                                   : JudgeRelease(name_, project_, seen);
  }
  const StoredProject* stored = ProjectNamed(seen.state, name_);
  if (stored == nullptr) return {Verdict::Kind::kFailed, name_ + " was stopped by someone else"};
  if (stored->release->number != project_.release->number) {
    return {Verdict::Kind::kFailed,
            absl::StrCat(name_, ": someone else has replaced release ", project_.release->number,
                         " with release ", stored->release->number)};
  }
  project_.release = stored->release;
  if (seen.state.hosts.empty()) return {Verdict::Kind::kBlocked, name_ + ": no host is up"};
  return JudgeRelease(name_, *stored, seen);
}

void ReleaseRunner::PrintFailure(bool shows_secrets) const {
  const Release& release = *project_.release;
  if (release.failed_instance.empty() || !release.GoesBack()) return;
  absl::StatusOr<FleetState> state = LoadFleet(session_);
  if (!state.ok()) return;
  const Job blank = {JobOfInstance(release.failed_instance), {}};
  std::optional<Job>& job = state->jobs[blank.name].job;
  if (job && job->failed_instance == release.failed_instance) return;  // ConcludeJobs prints that
  job = blank;
  job->failed_instance = release.failed_instance;
  job->failed_host = release.failed_host;
  PrintFailedOutput(session_, *state, blank, shows_secrets);
}

absl::Status ReleaseRunner::Await(const WaitFlags& flags) {
  if (flags.detach) return TakeFirstSteps();
  absl::Status awaited =
      fleet::Await(session_, flags, {[this](Observation& seen) { return Watch(seen); }});
  if (!awaited.ok()) PrintFailure(flags.shows_secrets);
  return awaited;
}

}  // namespace stele::fleet
