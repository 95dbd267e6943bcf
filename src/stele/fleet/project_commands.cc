// The commands for Compose projects: apply and down.
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/compose/installation.h"
#include "src/fleet/model/deployment.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/scheduler/data_relations.h"
#include "src/fleet/scheduler/handover.h"
#include "src/fleet/scheduler/release_images.h"
#include "src/fleet/scheduler/release_start.h"
#include "src/fleet/scheduler/restore.h"
#include "src/fleet/scheduler/succession.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/job_images.h"
#include "src/stele/fleet/job_report.h"
#include "src/stele/fleet/project_flags.h"
#include "src/stele/fleet/pushed_images.h"
#include "src/stele/fleet/release_runner.h"
#include "src/stele/fleet/volume_import.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

absl::Status InvalidInput(const absl::Status& status) {
  return cli::Failure(cli::kExitInvalidInput, std::string(status.message()));
}

// What one attempt to apply a file has read.
struct Reading {
  FleetState state;
  std::string limitation;  // why the jobs must be in format 1; empty if they need not
};

absl::StatusOr<Reading> ReadFleetFor(cli::Session& session, const ComposeFile& file) {
  STELE_TRY_ASSIGN(client::Client* const client, session.client());
  Reading reading;
  absl::StatusOr<Changes> snapshot = ReadSnapshot(*client, kRoot);
  if (absl::IsPermissionDenied(snapshot.status())) {
    reading.limitation = absl::StrCat("that needs permission to read ", kRoot);
    snapshot = Changes();
    for (const JobRequest& job : file.jobs) {
      absl::StatusOr<Entry> entry = ReadEntry(*client, JobKey(job.name));
      if (!entry.ok()) {
        Strings keys;
        for (const JobRequest& each : file.jobs) keys.push_back(JobKey(each.name));
        Grants needed = GrantsToWrite(keys);
        needed.insert(needed.begin(), GrantToReadFleet());
        return NameGrants(session, cli::CallFailure(session, entry.status()), needed);
      }
      snapshot->entries.push_back(*std::move(entry));
    }
  }
  if (!snapshot.ok()) return cli::CallFailure(session, snapshot.status());
  reading.state.Apply(*snapshot);
  return reading;
}

// Whether an instance of the job's current version has exited for good, with this result.
bool HasFinished(const FleetState& state, const Job& job, bool with_success) {
  return job.current.spec.schedule.empty() &&
         std::ranges::any_of(state.instances, [&](const auto& each) {
           const auto& [assignment, status] = each.second;
           return assignment && assignment->job == job.name &&
                  assignment->container == job.current.spec.container && !assignment->stop &&
                  status && status->state == InstanceStatus::State::kExited &&
                  status->stable == with_success;
         });
}

class ApplyCommand {
 public:
  void Register(cli::FlagSet& flags) {
    project_.Register(flags);
    project_.RegisterProfiles(flags);
    flags.Add("build", &builds_, "Build the services that have `build`, and send their images");
    images_.Register(flags);
    flags.Add("prune", &prunes_, "Stop the project's jobs whose service is no longer in the file");
    flags.Add("keep-imported", &keeps_imported_,
              "Leave the volumes of large paths as they are, although the paths have changed");
    flags.Add("secret-key", &key_file_,
              "File with the key that encrypts secrets (or STELE_SECRET_KEY)");
    deploy_.Register(flags);
    deploy_.RegisterValues(flags);
  }

  absl::Status Run(cli::Session& session, const Strings& arguments) {
    if (!arguments.empty()) return BadArguments("give Compose files with -f");
    STELE_TRY(project_.CheckNoOverride());
    ComposeOptions options = project_.Options();
    options.builds = builds_;
    const absl::StatusOr<ComposeFile> file = ReadCompose(options);
    if (!file.ok()) return InvalidInput(file.status());
    for (const std::string& warning : file->warnings) cli::Warn(warning);
    STELE_TRY(ReadKey(options.environment));
    STELE_TRY(images_.Build(*file));
    absl::StatusOr<bool> is_written = false;
    while (is_written.ok() && !*is_written) is_written = Attempt(session, *file);
    if (!is_written.ok()) return is_written.status();
    for (const std::string& warning : installation_.warnings) cli::Warn(warning);
    for (const std::string& name : installation_.new_volumes) {
      PrintStep(absl::StrCat("volume ", name, " is new"));
    }
    for (const JobChange& change : changes_) PrintChange(change, deploy_);
    PrintStopped(request_.removed, deploy_.dry_run);
    if (!prunes_ && !installation_.orphans.empty()) {
      cli::Warn(absl::StrCat("the project also has ", absl::StrJoin(installation_.orphans, ", "),
                             ", which the file does not; --prune stops such jobs"));
    }
    if (runner_) runner_->PrintSteps();
    if (deploy_.dry_run) return absl::OkStatus();
    const absl::Status awaited = AwaitOutcome(session);
    absl::Status concluded = ConcludeJobs(session, deploy_.wait, awaited, changes_);
    concluded.Update(unchecked_image_);
    if (deploy_.wait.detach) return concluded;
    // Hidden code may also be why a rollout has failed.
    const absl::Status current = images_.CheckVolumes(session, changes_);
    if (!concluded.ok() && !current.ok()) cli::Warn(std::string(current.message()));
    return concluded.ok() ? current : concluded;
  }

 private:
  absl::Status AwaitOutcome(cli::Session& session) {
    if (!runner_) {
      std::vector<Judge> judges;
      for (const JobChange& change : changes_) judges.push_back(RolloutJudge(change.after));
      return Await(session, deploy_.wait, judges);
    }
    absl::Status awaited = runner_->Await(deploy_.wait);
    if (!runner_->obstacle().empty() &&
        runner_->project().release->state == Release::State::kUpdating) {
      if (const absl::Status left = LeaveRestToScheduler(session); !left.ok()) {
        cli::Warn(std::string(left.message()));
      }
    }
    return awaited;
  }

  // For a release that is not stored. The scheduler still starts each job after its dependencies.
  absl::Status LeaveRestToScheduler(cli::Session& session) const {
    for (const ReleaseStep& step : runner_->project().release->steps) {
      if (step.state != ReleaseStep::State::kWaiting) continue;
      const JobChange* change = ChangeNamed(step.job);
      const auto is_successor = [&](const JobChange& other) {
        return change->before && other.after.name != step.job &&
               SharesIngress(change->before->current.spec, other.after.current.spec);
      };
      if (change == nullptr || std::ranges::any_of(changes_, is_successor)) {
        cli::Warn(step.job + " stays as it is until the next apply");
        continue;
      }
      const auto write = [&](const std::optional<Job>& job) -> absl::StatusOr<Job> {
        if (job ? change->before && job->last_version == change->before->last_version
                : !change->before) {
          return change->before == change->after ? *job : change->after;
        }
        return cli::Failure(cli::kExitError, step.job + " was changed meanwhile; apply again");
      };
      STELE_TRY(ChangeJob(session, step.job, ChangeMode::kDetached, write).status());
    }
    return absl::OkStatus();
  }

  absl::Status ReadKey(const StringMap& environment) {
    const auto variable = environment.find("STELE_SECRET_KEY");
    if (key_file_.empty() && variable != environment.end()) key_file_ = variable->second;
    if (key_file_.empty()) return absl::OkStatus();
    absl::StatusOr<SecretKey> key = SecretKey::Read(key_file_);
    if (!key.ok()) return BadArguments(key.status().message());
    key_ = *std::move(key);
    return absl::OkStatus();
  }

  // A name that only a build gives is never pulled, because a stranger may own it in a registry.
  absl::Status PinImage(const ComposeFile& file, const std::string& service,
                        const FleetState& state, JobRequest& job) {
    const ContainerSpec& spec = job.spec.container;
    // Without a project, its name would not be found, and the hosts would pull the image.
    if (!file.builds.empty() && spec.project.empty()) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat("--build needs permission to read ", kRoot));
    }
    STELE_TRY(images_.Pin(state, job));
    const auto unbuilt = file.unbuilt.find(service);
    const bool is_unbuilt = unbuilt != file.unbuilt.end();
    if (is_unbuilt && spec.image_id.empty() && !unbuilt->second) {
      return cli::Failure(cli::kExitInvalidInput,
                          service + " has `build`, and no image of it was sent yet; add --build");
    }
    const PushedImage* last = LastSentImage(state, spec);
    if (last != nullptr && last->id != spec.image_id && !images_.HasBuilt(spec.image_id)) {
      installation_.warnings.push_back(absl::StrCat(
          service, " keeps the image of the current release, and does not get the ", spec.image,
          " that was sent last; to deploy that, add --build or push it again"));
    } else if (is_unbuilt) {
      installation_.warnings.push_back(absl::StrCat(service, " is not built without --build; ",
                                                    spec.image_id.empty()
                                                        ? "the hosts pull " + spec.image
                                                        : "it gets the image that was sent last"));
    }
    return absl::OkStatus();
  }

  void ExplainAssumptions(const JobChange& change) {
    const JobVersion& version = change.after.current;
    const ContainerSpec& spec = version.spec.container;
    if (change.before && change.before->current.spec.container == spec) return;
    if (version.kind != JobKind::kService &&
        spec.restart.condition == RestartPolicy::Condition::kAlways) {
      installation_.warnings.push_back(absl::StrCat(
          change.after.name, " is assumed to be a one-time task",
          version.kind == JobKind::kTask ? "" : " if it exits with 0 within ten minutes",
          "; to decide that, give it `restart: always` or `restart: \"no\"`"));
    }
    // The tag may stand for the image that the job was rolled back from.
    if (change.before && change.before->rollout == Job::Rollout::kRolledBack &&
        !change.before->current.images.empty() && version.images.empty() &&
        change.before->current.spec.container.image == spec.image) {
      installation_.warnings.push_back(absl::StrCat(
          change.after.name, " was rolled back, and now gets whatever ", spec.image,
          " stands for; to keep its image, name ", change.before->current.images.begin()->second));
    }
  }

  absl::StatusOr<JobChange> ChangeOf(JobRequest request, const FleetState& state) {
    if (const absl::Status sealed = SealFiles(request, key_); !sealed.ok()) {
      if (!deploy_.dry_run) return InvalidInput(sealed);
      installation_.warnings.emplace_back(sealed.message());
    }
    const auto stored = state.jobs.find(request.name);
    if (stored != state.jobs.end() && !stored->second.job) {
      return MalformedJob(request.name, state.malformed.at(JobKey(request.name)));
    }
    JobChange change = {stored == state.jobs.end() ? std::nullopt : stored->second.job, {}};
    if (request.kind == JobKind::kUndecided && change.before &&
        request.spec.container.restart.condition == RestartPolicy::Condition::kNever &&
        HasFinished(state, *change.before, /*with_success=*/true)) {
      request.kind = JobKind::kTask;
    }
    const std::string& image = request.spec.container.image_id;
    const bool is_skipped = change.before && change.before->current.completed &&
                            change.before->current.spec.container.image_id == image &&
                            !images_.HasBuilt(image) && IsWithdrawnTask(state, *change.before) &&
                            !IsOutrun(state, *change.before);
    if (is_skipped) {
      request.spec = change.before->current.spec;
      installation_.warnings.push_back(
          request.name +
          " does not run, because its image was rolled back or reverted; to run it, "
          "add --build or push an image");
    }
    change.after = Deploy(change.before, request, absl::Now());
    request_.jobs.emplace_back(request).spec = change.after.current.spec;
    if (change.before && !is_skipped &&
        change.before->current.spec.container == change.after.current.spec.container) {
      const std::string cause = HasUnmigratedData(state, request.name)
                                    ? "its data was replaced"
                                    : WhyRunsAgain(state, request.name);
      if (!cause.empty()) {
        change.after = Restart(change.after);
        request_.restarted.push_back(request.name);
        installation_.warnings.push_back(request.name + " runs again, because " + cause);
      }
    }
    ExplainAssumptions(change);
    if (change.after.count == 1 && HasFinished(state, change.after, /*with_success=*/false)) {
      change.after = Restart(change.after);
      request_.restarted.push_back(request.name);
    }
    if (const absl::Status valid = Validate(change.after); !valid.ok()) {
      return BadArguments(valid.message());
    }
    return change;
  }

  // False if somebody else changed the project meanwhile.
  absl::StatusOr<bool> Attempt(cli::Session& session, const ComposeFile& file) {
    STELE_TRY_ASSIGN(const Reading reading, ReadFleetFor(session, file));
    const FleetState& state = reading.state;
    const auto may_write = [&session](const std::string& job) {
      return MayWrite(session, JobKey(job));
    };
    absl::StatusOr<Installation> installation =
        reading.limitation.empty() ? Install(file, state, prunes_, may_write)
                                   : InstallPlainly(file, state, reading.limitation);
    if (!installation.ok()) {
      return cli::Failure(cli::kExitError, Printable(std::string(installation.status().message())));
    }
    installation_ = *std::move(installation);
    changes_.clear();
    unchecked_image_ = absl::OkStatus();
    request_ = {.project = file.project, .removed = prunes_ ? installation_.orphans : Strings()};
    for (size_t i = 0; i < installation_.jobs.size(); ++i) {
      JobRequest& request = installation_.jobs[i];
      STELE_TRY(PinImage(file, file.jobs[i].name, state, request));
      STELE_TRY_ASSIGN(JobChange change, ChangeOf(request, state));
      const absl::StatusOr<bool> is_pushed =
          deploy_.dry_run ? false : HasPushedImage(session, state, change.after);
      unchecked_image_.Update(is_pushed.status());
      if (is_pushed.value_or(false)) {
        change.after = Restart(change.after);
        request_.restarted.push_back(request.name);
      }
      changes_.push_back(std::move(change));
    }
    if (!std::exchange(has_imported_, true)) STELE_TRY(Send(session, file, state));
    return Commit(session, reading);
  }

  // The records that the user must be able to write if the release is not stored.
  Strings ChangedJobKeys() const {
    Strings keys;
    for (const std::string& job : request_.removed) keys.push_back(JobKey(job));
    for (const JobChange& change : changes_) {
      if (change.before != change.after) keys.push_back(JobKey(change.after.name));
    }
    return keys;
  }

  // Sends the images and the large paths, unless the jobs could not be written afterwards.
  absl::Status Send(cli::Session& session, const ComposeFile& file, const FleetState& state) const {
    absl::Status sent = CheckMountedSources(state, file, changes_);
    if (sent.ok() && !keeps_imported_) sent = CheckImportsAreCurrent(state, file.imports);
    if (sent.ok() && !deploy_.dry_run) {
      Strings keys = KeysOfImports(state, file.imports, changes_);
      const bool imports = !keys.empty();
      if (!ObstacleToRelease(session, state, file.project).empty()) {
        std::ranges::copy(ChangedJobKeys(), std::back_inserter(keys));
      }
      sent = images_.Deliver(session, state, changes_, keys);
      if (sent.ok() && imports) sent = CheckMayImport(session, keys);
    }
    return sent.ok() ? ImportLargePaths(session, state, file.imports, changes_, deploy_.dry_run)
                     : sent;
  }

  absl::StatusOr<bool> Commit(cli::Session& session, const Reading& reading) {
    const FleetState& state = reading.state;
    const StoredProject project = BeginRelease(state, request_, absl::Now());
    runner_.reset();
    if (reading.limitation.empty()) runner_.emplace(session, state, request_.project, project);
    if (deploy_.dry_run) return true;
    if (runner_ && runner_->obstacle().empty()) return runner_->Commit();
    // A role for some of the jobs must not leave half a release behind.
    const std::vector<Transaction> chain = AllAtOnce(state, *project.release);
    const Strings keys = ChangedJobKeys();
    if (!keys.empty() && !deploy_.wait.detach) STELE_TRY(CheckMayWait(session, keys));
    const bool drives = runner_ && !deploy_.wait.detach && CheckMayWrite(session, keys).ok();
    if (runner_ && !chain.empty()) {
      installation_.warnings.push_back(
          absl::StrCat(drives ? "keep this command running to its end"
                              : "a failure will not revert the other services",
                       ", because the release is not stored: ", runner_->obstacle()));
    }
    if (drives) return true;
    runner_.reset();
    return CommitChain(session, chain);
  }

  // For an apply that nobody can carry out step by step.
  std::vector<Transaction> AllAtOnce(const FleetState& state, const Release& release) const {
    std::vector<Transaction> chain;
    // A renamed service gives up its volumes before the new one asks for them.
    for (const std::string& job : request_.removed) {
      AppendToChain(chain, {{}, {{JobKey(job), std::nullopt}}});
    }
    for (const ReleaseStep& step : release.steps) {
      const JobChange* change = ChangeNamed(step.job);
      if (change == nullptr) continue;
      const Job& job = change->after;
      const bool may_wait =
          job.rollout == Job::Rollout::kInProgress && !job.current.spec.after.empty();
      if (change->before == job && !may_wait) continue;
      const int64_t revision = change->before ? state.jobs.at(job.name).mod_revision : 0;
      AppendToChain(chain, {{{JobKey(job.name), Guard::Field::kModRevision, revision}},
                            {{JobKey(job.name), Encode(job)}}});
    }
    return chain;
  }

  const JobChange* ChangeNamed(const std::string& job) const {
    const auto found = std::ranges::find_if(
        changes_, [&job](const JobChange& each) { return each.after.name == job; });
    return found == changes_.end() ? nullptr : &*found;
  }

  ProjectFlags project_;
  DeployFlags deploy_;
  JobImages images_;
  bool builds_ = false;
  bool prunes_ = false;
  bool keeps_imported_ = false;
  bool has_imported_ = false;
  absl::Status unchecked_image_;  // it does not hold back the other changes
  std::string key_file_;
  std::optional<SecretKey> key_;
  Installation installation_;
  ReleaseRequest request_;
  std::optional<ReleaseRunner> runner_;  // none if all jobs are written at once
  std::vector<JobChange> changes_;
};

cli::Runner PrepareFleetApply(cli::FlagSet& flags) {
  auto command = std::make_shared<ApplyCommand>();
  command->Register(flags);
  return [command](cli::Session& session, const Strings& arguments) {
    return command->Run(session, arguments);
  };
}

// A release that the user may not delete pauses when its jobs are gone.
absl::Status DeleteProject(cli::Session& session, const FleetState& state,
                           const std::string& name) {
  Strings keys;
  for (const std::string& job : JobsOfProject(state, name)) keys.push_back(JobKey(job));
  // Nothing would remember that such a build must not return.
  for (const auto& [image, record] : state.images) {
    if (image.ends_with("@" + name) && IsWithdrawn(state, name, record) &&
        MayWrite(session, ImageNameKey(image))) {
      keys.push_back(ImageNameKey(image));
    }
  }
  if (!state.projects.contains(name) || !MayWrite(session, ReleaseKey(name))) {
    return DeleteKeys(session, keys);
  }
  keys.insert(keys.begin(), ReleaseKey(name));
  for (const auto& [id, saved] : state.projects.at(name).saved) {
    keys.push_back(SavedJobKey(name, id));
  }
  STELE_TRY(DeleteKeys(session, keys));
  // The release may have created a job meanwhile.
  absl::StatusOr<FleetState> later = LoadFleet(session);
  if (!later.ok() || later->projects.contains(name)) return later.status();
  return DeleteProject(session, *later, name);
}

cli::Runner PrepareFleetDown(cli::FlagSet& flags) {
  auto project = std::make_shared<ProjectFlags>();
  auto deploy = std::make_shared<DeployFlags>();
  project->Register(flags);
  deploy->Register(flags);
  return [project, deploy](cli::Session& session, const Strings& arguments) {
    if (!arguments.empty()) return BadArguments("give the project with -p, or its file with -f");
    const absl::StatusOr<std::string> name = ReadProjectName(project->Options());
    if (!name.ok()) return InvalidInput(name.status());
    STELE_TRY_ASSIGN(const FleetState state, LoadFleet(session));
    const Strings jobs = JobsOfProject(state, *name);
    const StoredProject* stored = ProjectNamed(state, *name);
    if (jobs.empty() && stored == nullptr) {
      return cli::Failure(
          cli::kExitError,
          absl::StrCat("project ", *name,
                       " has no jobs; `stele fleet ps -w json` shows each job's project"));
    }
    if (!deploy->dry_run) STELE_TRY(DeleteProject(session, state, *name));
    PrintStopped(jobs, deploy->dry_run);
    return deploy->dry_run ? absl::OkStatus() : Await(session, deploy->wait, StopJudges(jobs));
  };
}

}  // namespace

std::vector<cli::Command> ProjectCommands() {
  return {
      {"fleet apply", "", "Runs or updates the services of a Compose file",
       "  stele fleet apply -f compose.yaml --dry-run\n"
       "  stele fleet apply --build\n"
       "\n"
       "Each service becomes a job. Jobs that are not in the file are left alone without "
       "--prune.\n",
       PrepareFleetApply},
      {"fleet down", "", "Stops all jobs of a Compose project",
       "  stele fleet down -p shop\n"
       "\n"
       "The volumes stay, and the next apply finds them again.\n",
       PrepareFleetDown},
  };
}

}  // namespace stele::fleet
