// stele fleet ps.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/command/listing.h"
#include "src/fleet/health/assessment.h"
#include "src/fleet/health/release_report.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/listing_json.h"

namespace stele::fleet {
namespace {

std::string JobState(const JobOverview& overview, absl::Time now) {
  if (overview.job == nullptr) return overview.is_malformed ? "malformed" : "stopping";
  if (now >= overview.job->ends_at) return "ended";
  if (!overview.job->current.spec.schedule.empty()) return "scheduled";
  if (overview.pending != nullptr) return "updating";
  const Job::Rollout rollout = overview.job->rollout;
  if (rollout == Job::Rollout::kPaused || rollout == Job::Rollout::kRolledBack) {
    return NameOf(rollout);
  }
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

Json JobJson(const std::string& name, const JobOverview& overview, absl::Time now) {
  const Job job = overview.job != nullptr ? *overview.job : Job();
  const auto shortfall = [](const Shortfall& each) {
    return Json{{"count", each.count}, {"reason", each.reason}};
  };
  Json json = {{"name", name},
               {"state", JobState(overview, now)},
               {"image", job.current.spec.container.image},
               {"version", overview.job != nullptr ? job.current.number : 0},
               {"wanted", overview.wanted},
               {"ready", overview.ready},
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

Strings JobRow(const std::string& name, const JobOverview& overview, absl::Time now) {
  if (overview.job == nullptr) return {name, JobState(overview, now)};
  const Job& job = *overview.job;
  Strings notes = {job.reason};
  if (!job.failed_instance.empty()) {
    notes.push_back("see `stele fleet logs " + job.failed_instance + "`");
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
  return {name,
          JobState(overview, now),
          absl::StrCat(overview.ready, "/", overview.wanted),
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

absl::Status RunPs(cli::Session& session, const Strings& names) {
  const absl::StatusOr<FleetState> state = LoadFleet(session);
  if (!state.ok()) return state.status();
  const absl::Time now = absl::Now();
  std::map<std::string, JobOverview> overviews = OverviewOf(*state, now);
  MarkUnreachable(*state, overviews);
  for (const std::string& name : names) {
    if (!overviews.contains(name)) return NoSuchJob(name);
  }
  std::vector<Strings> jobs = {{"JOB", "STATE", "READY", "VERSION", "IMAGE", "ENDS", "MESSAGE"}};
  std::vector<Strings> instances = {
      {"INSTANCE", "STATE", "HOST", "ADDRESS", "VERSION", "RESTARTS", "MESSAGE"}};
  Json json = {{"jobs", Json::array()}};
  for (const auto& [name, overview] : overviews) {
    if (!names.empty() && std::ranges::count(names, name) == 0) continue;
    jobs.push_back(JobRow(name, overview, now));
    AddInstanceRows(name, overview, instances);
    json["jobs"].push_back(JobJson(name, overview, now));
  }
  if (const Json releases = ReleasesJson(*state); !releases.empty()) json["releases"] = releases;
  absl::Status printed = cli::PrintListing(session, jobs, json);
  if (printed.ok() && session.format() != cli::Format::kJson && instances.size() > 1) {
    cli::Session::Write("\n" + text::Columns(instances));
  }
  return printed;
}

}  // namespace

Json JobsJson(const FleetState& state, absl::Time now) {
  Json list = Json::array();
  std::map<std::string, JobOverview> overviews = OverviewOf(state, now);
  MarkUnreachable(state, overviews);
  for (const auto& [name, overview] : overviews) {
    list.push_back(JobJson(name, overview, now));
  }
  return list;
}

Json ReleasesJson(const FleetState& state) {
  Json list = Json::array();
  for (const auto& [name, project] : state.projects) {
    if (!project.release || JobsOfProject(state, name).empty()) continue;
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
  return {{"fleet ps", "[job...]", "Lists jobs and their instances", "",
           [](cli::FlagSet&) -> cli::Runner { return RunPs; }}};
}

}  // namespace stele::fleet
