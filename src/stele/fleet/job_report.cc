#include "src/stele/fleet/job_report.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/command/result.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/traffic_ports.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/release_start.h"
#include "src/stele/fleet/domains.h"
#include "src/stele/fleet/logs_command.h"
#include "src/stele/fleet/reachability.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

std::string CountText(const Job& job) {
  std::string text = job.global ? "global" : absl::StrCat("count ", job.count);
  if (job.temporary && !job.global && job.temporary->until > absl::Now()) {
    absl::StrAppend(&text, " (", job.temporary->count, " until ",
                    cli::OutputTime(job.temporary->until), ")");
  }
  if (!job.current.spec.schedule.empty()) {
    absl::StrAppend(&text, ", at ", job.current.spec.schedule);
  }
  if (job.duration) absl::StrAppend(&text, ", ends at ", cli::OutputTime(job.ends_at));
  return text;
}

// Names only, because values may be secrets.
Strings ChangedFields(const JobSpec& before, const JobSpec& after) {
  std::set<std::string> fields;
  const Json old_values = SpecJson(before).flatten();
  const Json new_values = SpecJson(after).flatten();
  for (const Json* values : {&old_values, &new_values}) {
    for (const auto& [path, value] : values->items()) {
      const Strings parts = absl::StrSplit(path, '/');
      if (parts.size() > 2 && old_values.value(path, Json()) != new_values.value(path, Json())) {
        fields.insert(parts[1] == "container" ? parts[2] : parts[1]);
      }
    }
  }
  fields.erase("generation");
  fields.erase("image_arch");
  if (fields.erase("image_id") > 0) fields.insert("image");
  return {fields.begin(), fields.end()};
}

// What only the running containers show.
void WarnOfRunningJob(const FleetState& state, const Job& job, ShownValues shown) {
  const ContainerSpec& spec = job.current.spec.container;
  for (const auto& [name, stored] : state.volumes) {
    if (IsActive(stored.volume) && Mounts(job.name, spec, stored.volume)) {
      WarnOfInnerVolumes(state, stored.volume, "");
    }
  }
  const std::string closed = ClosedPortText(ServicePort(spec));
  for (const auto& [name, each] : state.instances) {
    if (JobOfInstance(name.first) != job.name || !each.status) continue;
    if (job.current.kind == JobKind::kUndecided &&
        spec.restart.condition != RestartPolicy::Condition::kAlways &&
        each.status->state == InstanceStatus::State::kReady && each.status->open_ports.empty()) {
      return cli::Warn(job.name +
                       " still runs, and counts as a service; if it is a one-time task, check its "
                       "result with `stele fleet ps`");
    }
    if (each.status->message == closed) return cli::Warn(job.name + ": so far, " + closed);
    if (each.status->failures > 0 && each.status->restarts > 0) {
      return cli::Warn(Printable(
          absl::StrCat(name.first, " runs, but has just been restarted: ",
                       JobSecrets::OfJob(state, job.name).Masked(each.status->message, shown),
                       "; see `stele fleet logs ", job.name, "`")));
    }
  }
}

absl::Status CheckNoCrashes(const FleetState& state, const std::string& job) {
  for (const auto& [name, each] : state.instances) {
    if (each.status && each.status->crashes >= kRepeatedCrashes &&
        JobOfInstance(name.first) == job) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat(job, " keeps crashing; see `stele fleet logs ", job, "`"));
    }
  }
  return absl::OkStatus();
}

}  // namespace

void DeployFlags::Register(cli::FlagSet& flags) {
  flags.Add("dry-run", &dry_run, "Show what would change, and change nothing");
  wait.Register(flags);
}

void DeployFlags::RegisterValues(cli::FlagSet& flags) {
  flags.Add("show-secrets", &wait.shows_secrets,
            "Print the spec's values (-w json) and a failure's output, also in a pipe");
  flags.Add("no-values", &hides_values,
            "With -w json: mask all variables, commands and labels in the spec");
}

ChangeMode DeployFlags::mode() const {
  if (dry_run) return ChangeMode::kDryRun;
  return wait.detach ? ChangeMode::kDetached : ChangeMode::kAwaited;
}

void PrintChange(const JobChange& change, const DeployFlags& flags) {
  const Job& job = change.after;
  const char* result = !change.before ? "created" : *change.before == job ? "unchanged" : "updated";
  const Strings fields =
      change.before ? ChangedFields(change.before->current.spec, job.current.spec) : Strings();
  const ShownValues shown =
      flags.hides_values ? ShownValues::kNone : ShownValuesFor(flags.wait.shows_secrets);
  cli::PrintResult(absl::StrCat(job.name, " ", result, ": version ", job.current.number, ", ",
                                CountText(job), fields.empty() ? "" : "; changed ",
                                absl::StrJoin(fields, ", "), flags.dry_run ? " (dry run)\n" : "\n"),
                   {{"name", job.name},
                    {"project", job.current.spec.container.project},
                    {"result", result},
                    {"dry_run", flags.dry_run},
                    {"version", job.current.number},
                    {"revision", change.revision == 0 ? Json() : Json(change.revision)},
                    {"count", job.count},
                    {"global", job.global},
                    {"changed", fields},
                    {"spec", SpecJson(ShownSpec(job.current.spec, shown))}});
}

Judge RolloutJudge(const Job& written) { return std::bind_front(JudgeDeployment, written); }

absl::Status ConcludeJobs(cli::Session& session, const WaitFlags& flags, absl::Status awaited,
                          const std::vector<JobChange>& changes) {
  Strings on_network;
  for (const JobChange& change : changes) {
    const ContainerSpec& spec = change.after.current.spec.container;
    if (!spec.networks.empty()) on_network.push_back(change.after.name);
  }
  if (awaited.ok() && flags.detach) return awaited;
  const absl::StatusOr<FleetState> state = LoadFleet(session);
  if (awaited.ok()) {
    for (const JobChange& change : changes) {
      if (state.ok() && change.before != change.after) {
        WarnOfRunningJob(*state, change.after, ShownValuesFor(flags.shows_secrets));
      }
      if (state.ok() && change.before == change.after) {
        awaited.Update(CheckNoCrashes(*state, change.after.name));
      }
      const Job& job = change.after;
      if (!job.global && CountAt(job, absl::Now()) == 0 && !job.current.spec.domains.empty()) {
        cli::Warn(absl::StrCat(
            job.name, " has no instance for its domains; start one with `stele fleet scale ",
            cli::AsArgument(job.name), " 1`"));
      }
    }
    if (on_network.empty() || !awaited.ok()) return awaited;
    absl::Status reachable =
        state.ok() ? CheckReachable(session, *state, on_network) : state.status();
    // Such a job has not asked for the network, and its published ports work without it.
    if (!reachable.ok() && IsOnDefaultNetwork(changes.front().after.current.spec.container)) {
      cli::Warn(std::string(reachable.message()));
      return awaited;
    }
    if (!reachable.ok() || state->tls.revisions.empty()) return reachable;
    return AwaitCertificates(session, flags, [&on_network](const DomainState& domain) {
      return IsAmong(domain.job, on_network);
    });
  }
  if (!state.ok()) return awaited;
  for (const JobChange& change : changes) {
    PrintFailedOutput(session, *state, change.after, flags.shows_secrets);
  }
  WarnOfNetwork(*state, on_network);
  return awaited;
}

std::vector<Judge> StopJudges(const Strings& jobs) {
  std::vector<Judge> judges;
  for (const std::string& name : jobs) {
    judges.emplace_back([name](Observation& seen) { return JudgeStop(name, seen.jobs[name]); });
  }
  return judges;
}

absl::Status DeleteKeys(cli::Session& session, const Strings& keys) {
  std::vector<Transaction> chain;
  for (const std::string& key : keys) AppendToChain(chain, {{}, {{key, std::nullopt}}});
  return CommitChain(session, chain).status();
}

Json StoppedJson(const std::string& job, bool dry_run) {
  return {{"name", job}, {"result", "stopped"}, {"dry_run", dry_run}};
}

void PrintStopped(const Strings& jobs, bool dry_run) {
  for (const std::string& name : jobs) {
    cli::PrintResult(name + (dry_run ? " stopped (dry run)\n" : " stopped\n"),
                     StoppedJson(name, dry_run));
  }
}

}  // namespace stele::fleet
