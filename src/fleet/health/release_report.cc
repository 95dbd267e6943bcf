#include "src/fleet/health/release_report.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/fleet/scheduler/dependencies.h"
#include "src/fleet/scheduler/saved_jobs.h"

namespace stele::fleet {
namespace {

std::string WaitingText(const StoredProject& project, const ReleaseStep& step, Observation& seen) {
  const Job* target = project.Saved(step.target);
  if (target == nullptr || step.awaits.empty() || step.awaits == step.job ||
      !ChangesVersion(project, step)) {
    return "";
  }
  Dependency dependency = DependencyOn(target->current.spec, step.awaits);
  if (!seen.jobs[step.awaits].is_task) dependency.condition = Dependency::Condition::kHealthy;
  return step.job + ": " + AwaitedText(dependency);
}

// Done means here that the step gives no reason to keep waiting.
Verdict JudgeStep(const StoredProject& project, const ReleaseStep& step, Observation& seen) {
  using Kind = Verdict::Kind;
  using State = ReleaseStep::State;
  const Release& release = *project.release;
  const JobOverview& overview = seen.jobs[step.job];
  const bool is_updating = release.state == Release::State::kUpdating;
  if (overview.runs_task && !release.HasEnded() &&
      (step.state == State::kWaiting || step.target.empty())) {
    return {Kind::kWaiting,
            absl::StrCat(step.job, ": waiting for the end of its run, which `stele fleet stop ",
                         step.job, "` would abort")};
  }
  if (release.GoesBack()) {
    const bool stays_new =
        step.state == State::kKept && !overview.is_task && overview.job != nullptr;
    if (step.state != State::kReturned && !stays_new) return {Kind::kDone, ""};
  } else if (step.state == State::kWaiting || step.state == State::kWithdrawn) {
    return {Kind::kDone, WaitingText(project, step, seen)};
  } else if (step.target.empty() && !step.removes) {
    return {Kind::kDone, ""};
  }
  if (overview.job == nullptr) {
    return release.GoesBack() || step.removes
               ? JudgeStop(step.job, overview)
               : Verdict{Kind::kFailed, step.job + " was stopped by someone else"};
  }
  Verdict verdict = JudgeDeployment(*overview.job, seen);
  // The release decides what follows from it.
  if (verdict.kind == Kind::kFailed && is_updating && step.state == State::kStarted &&
      CanRevert(project) &&
      overview.job->current.spec.update.on_failure != UpdatePolicy::OnFailure::kContinue) {
    return {Kind::kWaiting, ""};
  }
  return verdict;
}

std::string AdviceFor(const std::string& name, const StoredProject& project) {
  const std::string again = "correct the cause and apply again";
  const bool is_mixed =
      !project.release->HasEnded() ||
      std::ranges::any_of(project.release->steps, [&project](const ReleaseStep& step) {
        const Job* old = project.InBaseline(step.job);
        return step.state == ReleaseStep::State::kKept && old != nullptr &&
               old->current.kind != JobKind::kTask;
      });
  return is_mixed && project.mod_revision != 0 && CanRevert(project) &&
                 !project.release->is_rollback
             ? absl::StrCat(
                   again,
                   ", or return all services, also those with data, with: stele fleet rollback -p ",
                   name)
             : again;
}

}  // namespace

std::string WorkOf(const StoredProject& project, const ReleaseStep& step) {
  const Job* from = project.Saved(step.from);
  const Job* target = project.Saved(step.target);
  if (project.release->is_rollback) {
    const Job* old = project.InBaseline(step.job);
    if (old == nullptr) {
      return from == nullptr || (from->current.kind == JobKind::kTask && from->current.completed)
                 ? ""
                 : "stop";
    }
    if (old->current.kind == JobKind::kTask || !IsProven(*old) || step.version != 0) return "";
    if (from == nullptr) return "create";
    if (!RunsExactly(from, old)) return "return";
    return step.count == from->count && from->count != old->count ? "scale" : "";
  }
  if (target == nullptr) return step.removes ? "stop" : "";
  const bool changes = ChangesVersion(project, step) || !IsProven(*from);
  if (changes && target->current.kind == JobKind::kTask) return "run";
  if (changes) return from == nullptr ? "create" : "update";
  return step.count && step.count != from->count ? "scale" : "";
}

Verdict JudgeRelease(const std::string& name, const StoredProject& project, Observation& seen) {
  using Kind = Verdict::Kind;
  const Release& release = *project.release;
  const std::string headline = name + ": " + Headline(release);
  std::map<Kind, Strings> texts;
  Strings details;
  for (const ReleaseStep& step : release.steps) {
    const Verdict verdict = JudgeStep(project, step, seen);
    texts[verdict.kind].push_back(verdict.text);
    if (verdict.kind != Kind::kFailed) details.push_back(verdict.text);
  }
  const bool has_failed = release.state == Release::State::kPaused ||
                          (release.state == Release::State::kReverted && !release.is_rollback);
  if (texts.contains(Kind::kWaiting)) {
    return {Kind::kWaiting, has_failed || release.HasEnded() ? "" : headline, details};
  }
  if (has_failed) return {Kind::kFailed, headline + "; " + AdviceFor(name, project), details};
  Strings problems = texts[Kind::kFailed];
  problems.insert(problems.end(), texts[Kind::kBlocked].begin(), texts[Kind::kBlocked].end());
  if (problems.empty()) {
    return {release.HasEnded() ? Kind::kDone : Kind::kWaiting, headline, details};
  }
  const bool is_final =
      !texts[Kind::kFailed].empty() && (release.HasEnded() || !CanRevert(project));
  return {is_final ? Kind::kFailed : Kind::kBlocked, absl::StrJoin(problems, "; "), details};
}

Findings ReleaseFindings(Observation& seen) {
  Findings findings;
  for (const auto& [name, project] : seen.state.projects) {
    if (!project.release || JobsOfProject(seen.state, name).empty()) continue;
    const Release& release = *project.release;
    std::string text = absl::StrCat("project ", name, ": ", Headline(release));
    if (release.reason.empty()) {
      const Verdict verdict = release.HasEnded() ? Verdict() : JudgeRelease(name, project, seen);
      if (verdict.kind != Verdict::Kind::kBlocked) continue;
      absl::StrAppend(&text, ", but ", verdict.text);
    }
    // The old versions may look for a renamed service under its former name.
    const bool lacks_job =
        !release.is_rollback && std::ranges::any_of(release.steps, [&](const ReleaseStep& step) {
          return step.target.empty() && step.state == ReleaseStep::State::kKept &&
                 !seen.state.jobs.contains(step.job);
        });
    // An operator who has changed single jobs has taken the release over.
    const bool is_taken_over =
        release.state == Release::State::kPaused && release.failed_instance.empty();
    findings.push_back({"job", name, text, AdviceFor(name, project),
                        lacks_job || (!release.HasEnded() && !is_taken_over)});
  }
  return findings;
}

}  // namespace stele::fleet
