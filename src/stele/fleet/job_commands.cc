// The commands that change one job: run, scale, restart, rollback and stop.
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/poll.h"
#include "src/command/records/client_calls.h"
#include "src/command/result.h"
#include "src/fleet/compose/installation.h"
#include "src/fleet/health/network_findings.h"
#include "src/fleet/model/deployment.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/handover.h"
#include "src/fleet/scheduler/saved_jobs.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/job_images.h"
#include "src/stele/fleet/job_report.h"
#include "src/stele/fleet/project_flags.h"
#include "src/stele/fleet/project_rollback.h"
#include "src/stele/fleet/run_flags.h"

namespace stele::fleet {
namespace {

// None if the user may not read it: a role for one job's key is enough to change that job.
using VisibleFleet = std::optional<FleetState>;

absl::StatusOr<VisibleFleet> FleetAround(cli::Session& session, const Strings& jobs) {
  absl::StatusOr<VisibleFleet> fleet = LoadFleetIfPermitted(session);
  if (!fleet.ok() || !*fleet) return fleet;
  STELE_TRY(CheckProjectOfJobs(**fleet, jobs));
  return fleet;
}

// For commands that need the fleet only for this check, which no other directory can fail.
absl::Status CheckInProjectDirectory(cli::Session& session, const Strings& jobs) {
  return ProjectOfWorkingDirectory().ok() ? FleetAround(session, jobs).status() : absl::OkStatus();
}

absl::Status ChangeAndAwait(
    cli::Session& session, const std::string& name, const DeployFlags& flags,
    const std::function<absl::StatusOr<Job>(const std::optional<Job>&)>& edit) {
  STELE_TRY_ASSIGN(const JobChange change, ChangeJob(session, name, flags.mode(), edit));
  PrintChange(change, flags);
  if (flags.dry_run) return absl::OkStatus();
  return ConcludeJobs(session, flags.wait, Await(session, flags.wait, {RolloutJudge(change.after)}),
                      {change});
}

absl::Status EditJob(cli::Session& session, const std::string& name, const DeployFlags& flags,
                     const std::function<absl::StatusOr<Job>(const Job&)>& edit) {
  return ChangeAndAwait(session, name, flags,
                        [&](const std::optional<Job>& job) -> absl::StatusOr<Job> {
                          if (!job) return NoSuchJob(name);
                          return edit(*job);
                        });
}

absl::Status UsePushedImage(cli::Session& session, const VisibleFleet& state, JobRequest& request,
                            bool dry_run) {
  STELE_TRY_ASSIGN(client::Client* const client, session.client());
  const absl::StatusOr<Changes> names =
      ReadSnapshot(*client, ImageNameKey(CanonicalImageName(request.spec.container.image)));
  if (absl::IsPermissionDenied(names.status()) || (names.ok() && names->entries.empty())) {
    return absl::OkStatus();
  }
  if (!names.ok()) return cli::CallFailure(session, names.status());
  if (!state) {
    return NameGrants(session, MayNotReadFleet(),
                      {GrantToReadFleet(), cli::KeyGrant::ReadWrite(kImagesPrefix)});
  }
  const auto stored = state->jobs.find(request.name);
  const std::optional<Job> before = stored == state->jobs.end() ? std::nullopt : stored->second.job;
  if (before) request = InProjectOf(*before, request);
  const JobImages images;
  if (absl::Status pinned = images.Pin(*state, request); !pinned.ok() || dry_run) return pinned;
  return images.Deliver(session, *state, {{before, Deploy(before, request, absl::Now())}},
                        {JobKey(request.name)});
}

bool IsNetworkStarting(const FleetState& state) {
  return std::ranges::any_of(state.hosts, [](const auto& each) {
    const std::optional<Host>& host = each.second.host;
    return host && host->subnet.empty() && host->network_problem.empty() && host->problem.empty();
  });
}

// Whether a job loses no host and no connection by joining the network.
bool IsNetworkUsable(const FleetState& state) {
  const auto has_it = [](const auto& each) {
    return each.second.host && !each.second.host->subnet.empty();
  };
  if (!std::ranges::all_of(state.hosts, has_it)) return false;
  for (const Finding& finding : NetworkFindings(state)) {
    if (!finding.is_problem || finding.kind == fault::kPort) continue;
    cli::Warn(Printable("the job stays off the container network, because " + finding.text));
    return false;
  }
  return true;
}

// The default network alone is no reason to replace the instances of a job.
Job JobToRun(const VisibleFleet& fleet, const std::optional<Job>& existing, JobRequest request) {
  const absl::Time now = absl::Now();
  if (existing) request = InProjectOf(*existing, request);
  Job job = Deploy(existing, request, now);
  const ContainerSpec old = existing ? existing->current.spec.container : ContainerSpec();
  if (job.current.spec.container != old && old.project.empty() &&
      (IsOnDefaultNetwork(old) || (fleet && IsNetworkUsable(*fleet)))) {
    job = Deploy(existing, OnDefaultNetwork(request), now);
  }
  return job.IsHeldBack() ? Restart(job) : job;
}

cli::Runner PrepareFleetRun(cli::FlagSet& flags) {
  auto run = std::make_shared<RunFlags>();
  auto deploy = std::make_shared<DeployFlags>();
  run->Register(flags);
  deploy->Register(flags);
  deploy->RegisterValues(flags);
  return [run, deploy, &flags](cli::Session& session, const Strings& arguments) {
    if (flags.arguments_before_dash().value_or(arguments.size()) > 1) {
      return BadArguments(
          "give only the job's name before --; give the image with --image, and a command after "
          "--");
    }
    STELE_TRY_ASSIGN(JobRequest request, run->RequestOf(flags, arguments));
    absl::StatusOr<VisibleFleet> fleet = FleetAround(session, {request.name});
    // A host that has just started would get no instance.
    for (cli::Poll poll(absl::Milliseconds(200), absl::Seconds(10));
         fleet.ok() && *fleet && IsNetworkStarting(**fleet) && poll.Wait();) {
      fleet = LoadFleetIfPermitted(session);
    }
    if (!fleet.ok()) return fleet.status();
    const Job* replaced = *fleet ? JobNamed(**fleet, request.name) : nullptr;
    if (replaced != nullptr && !replaced->current.spec.container.project.empty()) {
      if (request.duration) {
        return cli::Failure(cli::kExitError,
                            absl::StrCat("--for would end the service ", request.name,
                                         " of project ", replaced->current.spec.container.project,
                                         "; give the new job another name"));
      }
      if (const absl::Status fit = CheckReplacesService(*replaced, request.spec.container);
          !fit.ok()) {
        return cli::Failure(cli::kExitError, Printable(std::string(fit.message())));
      }
      cli::Warn(absl::StrCat("this replaces the service ", request.name, " of project ",
                             replaced->current.spec.container.project, "; `stele fleet rollback ",
                             request.name, "` undoes that"));
    }
    STELE_TRY(UsePushedImage(session, *fleet, request, deploy->dry_run));
    return ChangeAndAwait(session, request.name, *deploy, [&](const std::optional<Job>& existing) {
      return JobToRun(*fleet, existing, request);
    });
  };
}

cli::Runner PrepareFleetScale(cli::FlagSet& flags) {
  auto duration = std::make_shared<std::string>();
  auto wait = std::make_shared<WaitFlags>();
  flags.Add("for", duration.get(), "Return to the former count after this time");
  wait->Register(flags);
  return [duration, wait](cli::Session& session, const Strings& arguments) {
    if (arguments.size() != 2) return BadArguments("give a job and a count: scale web 8");
    STELE_TRY_ASSIGN(const auto count, ParseCount(arguments[1]));
    STELE_TRY_ASSIGN(const auto span, ParseFor(*duration));
    STELE_TRY(CheckInProjectDirectory(session, {arguments[0]}));
    return EditJob(session, arguments[0], {*wait},
                   [&](const Job& job) { return Scale(job, count, span, absl::Now()); });
  };
}

void WarnOfNewerImage(const FleetState& state, const Job& job) {
  const std::string& pinned = job.current.spec.container.image_id;
  if (pinned.empty()) return;
  JobRequest newest = {job.name, job.current.spec};
  if (JobImages().Pin(state, newest).ok() && newest.spec.container.image_id != pinned) {
    cli::Warn(absl::StrCat(job.name, " keeps its image; `apply` or `run` gives it the ",
                           newest.spec.container.image, " that was sent last"));
  }
}

Job Restarted(const VisibleFleet& fleet, const Job& job) {
  Job restarted = Restart(job);
  if (fleet) {
    WarnOfNewerImage(*fleet, job);
    // Its tag may already stand for the code that waits for a migration.
    if (PendingStep(*fleet, job) != nullptr) restarted.current.images = job.current.images;
  }
  return job.current.spec.schedule.empty() ? restarted : RunNow(restarted, absl::Now());
}

cli::Runner PrepareFleetRestart(cli::FlagSet& flags) {
  auto wait = std::make_shared<WaitFlags>();
  wait->Register(flags);
  return [wait](cli::Session& session, const Strings& arguments) {
    if (arguments.size() != 1) return BadArguments("give the name of one job");
    STELE_TRY_ASSIGN(const VisibleFleet fleet, FleetAround(session, arguments));
    return EditJob(session, arguments[0], {*wait},
                   [&](const Job& job) { return Restarted(fleet, job); });
  };
}

// The rollback of a migration would release the versions that wait for it onto the old schema.
absl::Status WithdrawWaitingVersions(cli::Session& session, const FleetState& state,
                                     const std::string& migration) {
  const Strings names = UpdatesWaitingFor(state, migration);
  if (names.empty()) return absl::OkStatus();
  Strings keys = {JobKey(migration)};
  for (const std::string& name : names) keys.push_back(JobKey(name));
  STELE_TRY(CheckMayWrite(session, keys));
  Transaction transaction;
  for (const std::string& name : names) {
    const StoredJob& stored = state.jobs.at(name);
    transaction.Append(
        {{{JobKey(name), Guard::Field::kModRevision, stored.mod_revision}},
         {{JobKey(name), Encode(Reverted(*stored.job, "rolled back with " + migration))}}});
  }
  STELE_TRY_ASSIGN(const Outcome outcome, CommitFor(session, transaction));
  if (!outcome.succeeded) return cli::Failure(cli::kExitError, "the jobs have changed; try again");
  cli::Warn("also rolled back, because their new versions wait for it: " +
            absl::StrJoin(names, ", "));
  return absl::OkStatus();
}

absl::Status ReviewJobRollback(const FleetState& state, const std::string& name) {
  const Job* job = JobNamed(state, name);
  if (job == nullptr || !job->previous) return absl::OkStatus();
  const std::string& project = job->current.spec.container.project;
  const std::string advice =
      project.empty() ? ""
                      : "; `stele fleet rollback -p " + cli::AsArgument(project) + "` avoids that";
  for (const auto& [other, stored] : state.jobs) {
    if (other != name && stored.job &&
        SharesIngress(job->previous->spec, stored.job->current.spec)) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat("nothing has changed, because ", other,
                                       " now has a domain or a port of the former version of ",
                                       name, "; remove it there first", advice));
    }
  }
  if (job->previous->kind == JobKind::kTask) {
    cli::Warn(absl::StrCat("the former version of the task ", name, " runs again", advice));
  }
  return absl::OkStatus();
}

absl::Status RollBackJob(cli::Session& session, const VisibleFleet& fleet, const std::string& name,
                         const DeployFlags& flags) {
  if (fleet) {
    STELE_TRY_ASSIGN(const bool is_back, WithdrawFromRelease(session, *fleet, name, flags.dry_run));
    if (is_back) return EditJob(session, name, flags, [](const Job& job) { return job; });
    STELE_TRY(ReviewJobRollback(*fleet, name));
    if (!flags.dry_run) STELE_TRY(WithdrawWaitingVersions(session, *fleet, name));
  }
  return EditJob(session, name, flags, [&](const Job& job) -> absl::StatusOr<Job> {
    // The updates that wait for a migration must be found and withdrawn.
    if (!fleet && job.current.kind == JobKind::kTask) {
      return NameGrants(session, MayNotReadFleet(), {GrantToReadFleet()});
    }
    return RollBack(job, "rolled back by command");
  });
}

cli::Runner PrepareFleetRollback(cli::FlagSet& flags) {
  auto project = std::make_shared<ProjectFlags>();
  auto deploy = std::make_shared<DeployFlags>();
  project->Register(flags);
  deploy->Register(flags);
  deploy->RegisterValues(flags);
  return [project, deploy, &flags](cli::Session& session, const Strings& arguments) {
    const bool names_project = flags.IsGiven("project-name") || flags.IsGiven("file");
    if (arguments.size() != (names_project ? 0 : 1)) {
      return BadArguments(
          "give the name of one job, or else a project with -p or its file with -f");
    }
    if (names_project) {
      const absl::StatusOr<std::string> name = ReadProjectName(project->Options());
      return name.ok() ? RollBackProject(session, *name, *deploy)
                       : BadArguments(name.status().message());
    }
    const absl::StatusOr<VisibleFleet> fleet = FleetAround(session, arguments);
    return fleet.ok() ? RollBackJob(session, *fleet, arguments[0], *deploy) : fleet.status();
  };
}

cli::Runner PrepareFleetStop(cli::FlagSet& flags) {
  auto wait = std::make_shared<WaitFlags>();
  wait->Register(flags);
  return [wait](cli::Session& session, const Strings& arguments) {
    if (arguments.empty()) return BadArguments("give the names of the jobs to stop");
    STELE_TRY(CheckInProjectDirectory(session, arguments));
    Strings keys;
    for (const std::string& name : arguments) {
      const std::string& key = keys.emplace_back(JobKey(name));
      // The guard holds if the job does not exist.
      STELE_TRY_ASSIGN(const auto absent,
                       CommitFor(session, {{{key, Guard::Field::kVersion, 0}}, {}}));
      if (absent.succeeded) return NoSuchJob(name);
    }
    if (!wait->detach) STELE_TRY(CheckMayWait(session, keys));
    STELE_TRY(DeleteKeys(session, keys));
    for (const std::string& name : arguments) {
      cli::PrintResult("", StoppedJson(name, /*dry_run=*/false));
    }
    return Await(session, *wait, StopJudges(arguments));
  };
}

}  // namespace

std::vector<cli::Command> JobCommands() {
  return {
      {"fleet run", "<job> --image <image> [-- command...]", "Runs containers, or updates them",
       "  stele fleet run web --image nginx --count 5 --port 80 --memory 64m --cpus 0.2\n"
       "  stele fleet run load --image busybox --for 2h -- sh -c 'wget -O- http://web'\n"
       "\n"
       "Running an existing job with other flags replaces its instances one by one.\n",
       PrepareFleetRun},
      {"fleet scale", "<job> <count>", "Changes the number of instances",
       "  stele fleet scale web 8 --for 30m\n", PrepareFleetScale},
      {"fleet restart", "<job>", "Replaces all instances one by one, or retries a failed job", "",
       PrepareFleetRestart},
      {"fleet rollback", "[job]",
       "Returns a job to its previous version, or a project to its previous release",
       "  stele fleet rollback web\n"
       "  stele fleet rollback -p shop --dry-run\n"
       "\n"
       "The rollback of a project runs no migration, and changes no data.\n",
       PrepareFleetRollback},
      {"fleet stop", "<job>...", "Stops the instances and removes the job", "", PrepareFleetStop},
  };
}

}  // namespace stele::fleet
