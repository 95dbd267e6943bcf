// stele fleet ps.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/columns.h"
#include "src/fleet/health/assessment.h"
#include "src/fleet/health/release_report.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/readable_fleet.h"

namespace stele::fleet {
namespace {

bool KnowsInstances(const ReadableFleet& fleet) {
  return fleet.HasAll(kHostsPrefix) && fleet.HasAll(kStatusPrefix) && fleet.HasAll(kDrainsPrefix);
}

// What the scheduler would do depends on all jobs, so it is left out for a part of the fleet.
std::map<std::string, JobOverview> ListedJobs(const ReadableFleet& fleet, absl::Time now) {
  std::map<std::string, JobOverview> overviews = OverviewOf(fleet.state, now);
  MarkUnreachable(fleet.state, overviews);
  if (fleet.is_whole()) return overviews;
  std::erase_if(overviews,
                [&fleet](const auto& each) { return !fleet.HasKey(JobKey(each.first)); });
  for (auto& [name, overview] : overviews) {
    overview.unplaced = overview.unmoved = {};
    overview.awaited.reset();
    if (!KnowsInstances(fleet)) overview.instances.clear();
  }
  return overviews;
}

std::string JobState(const JobOverview& overview, bool knows_instances, absl::Time now) {
  if (overview.job == nullptr) return overview.is_malformed ? "malformed" : "stopping";
  if (now >= overview.job->ends_at) return "ended";
  if (!overview.job->current.spec.schedule.empty()) return "scheduled";
  if (overview.pending != nullptr) return "updating";
  const Job::Rollout rollout = overview.job->rollout;
  if (rollout == Job::Rollout::kPaused || rollout == Job::Rollout::kRolledBack) {
    return NameOf(rollout);
  }
  if (!knows_instances) return kUnknownState;
  if (rollout == Job::Rollout::kInProgress && overview.wanted > 0) {
    return overview.job->previous ? "updating" : "starting";
  }
  if (overview.ready < overview.wanted) return "degraded";
  const auto is_finished = [](const InstanceOverview& each) { return each.assignment->finished; };
  return overview.wanted > 0 && std::ranges::all_of(overview.instances, is_finished) ? "finished"
                                                                                     : "running";
}

std::string FirstAddress(const InstanceOverview& instance) {
  const std::string& own = instance.assignment->address;
  if (instance.address.empty()) return "";
  if (instance.status.ports.empty()) return own;
  const Port& port = instance.status.ports.front();
  if (port.host == 0 && !own.empty()) return HostAndPort(own, port.container);
  return HostAndPort(port.address.empty() ? instance.address : port.address, port.host);
}

Json InstanceJson(const InstanceOverview& instance) {
  Json ports = Json::array();
  for (const Port& port : instance.status.ports) {
    ports.push_back(
        {{"container", port.container}, {"host", port.host}, {"protocol", port.protocol}});
  }
  const Assignment& assignment = *instance.assignment;
  return {{"id", assignment.id},
          {"slot", assignment.slot},
          {"host", assignment.host},
          {"version", assignment.version},
          {"state", instance.state},
          {"address", FirstAddress(instance)},
          {"network_address", assignment.address},
          {"ports", ports},
          {"restarts", instance.status.restarts},
          {"message", instance.status.message}};
}

Json JobJson(const ReadableFleet& fleet, const std::string& name, const JobOverview& overview,
             absl::Time now) {
  const bool knows_instances = KnowsInstances(fleet);
  const Job job = overview.job != nullptr ? *overview.job : Job();
  const auto shortfall = [&fleet](const Shortfall& each) {
    return fleet.is_whole() ? Json{{"count", each.count}, {"reason", each.reason}} : Json();
  };
  Json json = {{"name", name},
               {"state", JobState(overview, knows_instances, now)},
               {"image", job.current.spec.container.image},
               {"version", overview.job != nullptr ? job.current.number : 0},
               {"wanted", knows_instances || !job.global ? Json(overview.wanted) : Json()},
               {"ready", knows_instances ? Json(overview.ready) : Json()},
               {"ends_at", job.duration ? ToJson(job.ends_at) : Json()},
               {"project", job.current.spec.container.project},
               {"service", job.current.spec.container.service},
               {"image_id", job.current.spec.container.image_id},
               {"digests", job.current.images},
               {"next_run", job.next_run != absl::InfiniteFuture() ? ToJson(job.next_run) : Json()},
               {"awaits", overview.awaited              ? overview.awaited->job
                          : overview.pending != nullptr ? overview.pending->awaits
                                                        : ""},
               {"failed_instance", job.failed_instance},
               {"message", job.reason},
               {"unplaced", shortfall(overview.unplaced)},
               {"unmoved", shortfall(overview.unmoved)},
               {"instances", Json::array()}};
  for (const InstanceOverview& instance : overview.instances) {
    json["instances"].push_back(InstanceJson(instance));
  }
  return json;
}

Strings JobRow(const std::string& name, const JobOverview& overview, bool knows_instances,
               absl::Time now) {
  if (overview.job == nullptr) return {name, JobState(overview, knows_instances, now)};
  const Job& job = *overview.job;
  Strings notes = {job.reason};
  if (!job.failed_instance.empty()) {
    notes.push_back("see `stele fleet logs " + cli::AsArgument(job.failed_instance) + "`");
  }
  if (job.temporary && now < job.temporary->until) {
    notes.push_back(
        absl::StrCat("back to ", job.count, " at ", cli::OutputTime(job.temporary->until)));
  }
  if (job.next_run != absl::InfiniteFuture()) {
    notes.push_back("next run at " + cli::OutputTime(job.next_run));
  }
  if (overview.awaited) notes.push_back(AwaitedText(*overview.awaited));
  if (overview.pending != nullptr && !overview.pending->awaits.empty()) {
    notes.push_back("its next version waits for " + overview.pending->awaits);
  }
  std::erase(notes, "");
  return {
      name,
      JobState(overview, knows_instances, now),
      absl::StrCat(knows_instances ? absl::StrCat(overview.ready) : kUnreadable, "/",
                   knows_instances || !job.global ? absl::StrCat(overview.wanted) : kUnreadable),
      absl::StrCat(job.current.number),
      job.current.spec.container.image,
      job.duration ? cli::OutputTime(job.ends_at) : "-",
      absl::StrJoin(notes, "; ")};
}

void AddInstanceRows(const std::string& name, const JobOverview& overview,
                     std::vector<Strings>& rows) {
  for (const InstanceOverview& instance : overview.instances) {
    const Assignment& assignment = *instance.assignment;
    const std::string address = FirstAddress(instance);
    rows.push_back({assignment.id, instance.state, assignment.host, address.empty() ? "-" : address,
                    absl::StrCat(assignment.version), absl::StrCat(instance.status.restarts),
                    instance.status.message});
  }
  const auto add = [&](const Shortfall& shortfall, const char* what) {
    if (shortfall.count == 0) return;
    rows.push_back({name, "pending", "-", "-", "-", "-",
                    absl::StrCat(shortfall.count, " cannot be ", what, ": ", shortfall.reason)});
  };
  add(overview.unplaced, "placed");
  add(overview.unmoved, "replaced");
}

absl::Status RunPs(bool shows_secrets, cli::Session& session, const Strings& names) {
  STELE_TRY_ASSIGN(const ReadableFleet fleet,
                   LoadReadableFleet(session, kJobsPrefix, shows_secrets));
  const absl::Time now = absl::Now();
  const std::map<std::string, JobOverview> overviews = ListedJobs(fleet, now);
  for (const std::string& name : names) {
    if (!fleet.HasKey(JobKey(name))) return MayNotReadFleet();
    if (!overviews.contains(name)) return NoSuchJob(name);
  }
  std::vector<Strings> jobs = {{"JOB", "STATE", "READY", "VERSION", "IMAGE", "ENDS", "MESSAGE"}};
  std::vector<Strings> instances = {
      {"INSTANCE", "STATE", "HOST", "ADDRESS", "VERSION", "RESTARTS", "MESSAGE"}};
  Json json = {{"jobs", Json::array()}};
  for (const auto& [name, overview] : overviews) {
    if (!names.empty() && !std::ranges::contains(names, name)) continue;
    jobs.push_back(JobRow(name, overview, KnowsInstances(fleet), now));
    AddInstanceRows(name, overview, instances);
    json["jobs"].push_back(JobJson(fleet, name, overview, now));
  }
  if (const Json releases = ReleasesJson(fleet); !releases.empty()) json["releases"] = releases;
  absl::Status printed = PrintFleetListing(session, fleet, jobs, json);
  if (printed.ok() && session.format() != cli::Format::kJson && instances.size() > 1) {
    cli::Session::Write("\n" + text::Columns(instances));
  }
  return printed;
}

cli::Runner PreparePs(cli::FlagSet& flags) {
  auto shows_secrets = std::make_shared<bool>();
  flags.Add("show-secrets", shows_secrets.get(),
            "Print values and the output of checks in messages, also in a pipe");
  return [shows_secrets](cli::Session& session, const Strings& names) {
    return RunPs(*shows_secrets, session, names);
  };
}

}  // namespace

Json JobsJson(const ReadableFleet& fleet, absl::Time now) {
  Json list = Json::array();
  for (const auto& [name, overview] : ListedJobs(fleet, now)) {
    list.push_back(JobJson(fleet, name, overview, now));
  }
  return list;
}

Json ReleasesJson(const ReadableFleet& fleet) {
  const FleetState& state = fleet.state;
  Json list = Json::array();
  for (const auto& [name, project] : state.projects) {
    if (!project.release || JobsOfProject(state, name).empty() ||
        !fleet.HasAll(SavedJobKey(name, ""))) {
      continue;
    }
    const Release& release = *project.release;
    Json steps = Json::array();
    for (const ReleaseStep& step : release.steps) {
      const std::string work = WorkOf(project, step);
      if (work.empty()) continue;
      steps.push_back({{"job", step.job},
                       {"action", work},
                       {"state", NameOf(step.state)},
                       {"awaits", release.GoesBack() ? "" : step.awaits}});
    }
    list.push_back({{"project", name},
                    {"number", release.number},
                    {"state", NameOf(release.state)},
                    {"rollback", release.is_rollback},
                    {"message", Headline(release)},
                    {"steps", steps}});
  }
  return list;
}

std::vector<cli::Command> PsCommands() {
  return {{"fleet ps", "[job...]", "Lists jobs and their instances", "", PreparePs}};
}

}  // namespace stele::fleet
