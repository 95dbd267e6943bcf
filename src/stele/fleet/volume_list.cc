// stele fleet volumes.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/command/go_text.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/data_relations.h"
#include "src/fleet/scheduler/succession.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/readable_fleet.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

std::string StateOf(const ReadableFleet& fleet, const Volume& volume) {
  const FleetState& state = fleet.state;
  if (volume.remove) return "removing";
  if (volume.released) return "released";
  if (!fleet.HasAll(HostPrefix(volume.host))) return kUnknownState;
  if (!state.hosts.contains(volume.host)) return "host-down";
  if (DisputesTheStore(state, volume.host)) return kUnknownState;
  return InstanceWith(state, volume).empty() ? "unused" : "in-use";
}

std::string NotesOn(const FleetState& state, const Volume& volume) {
  Strings notes = {volume.problem};
  if (volume.bytes != 0) notes.push_back(cli::FormatByteSize(static_cast<uint64_t>(volume.bytes)));
  if (volume.pending) notes.emplace_back("getting new data");
  if (!volume.moved_to.empty()) notes.push_back("moved to " + volume.moved_to);
  if (!volume.cause.empty()) {
    notes.push_back(absl::StrCat(volume.released ? "set aside by " : "from ", volume.cause, " at ",
                                 cli::OutputTime(volume.changed_at)));
  }
  if (IsActive(volume)) {
    for (const Volume& rival : RivalsOf(state, volume)) {
      if (rival.host != volume.host) notes.push_back("another copy is on " + rival.host);
    }
    if (volume.backup_at != absl::InfinitePast()) {
      notes.push_back("backed up " + cli::OutputTime(volume.backup_at));
    } else if (volume.backup) {
      notes.emplace_back("not backed up yet");
    }
  }
  if (!volume.backup_problem.empty()) notes.push_back("backup failed: " + volume.backup_problem);
  std::erase(notes, "");
  return absl::StrJoin(notes, "; ");
}

absl::Status RunVolumes(cli::Session& session, const Strings& arguments) {
  if (!arguments.empty()) {
    return BadArguments("volumes takes no argument; `stele fleet --help` lists its commands");
  }
  STELE_TRY_ASSIGN(const ReadableFleet fleet, LoadReadableFleet(session, kHostsPrefix));
  const FleetState& state = fleet.state;
  const char* no_jobs = fleet.HasAll(kJobsPrefix) ? "-" : kUnreadable;
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : text; };
  std::vector<Strings> rows = {{"VOLUME", "HOST", "STATE", "PROJECT", "JOBS", "FOR", "MESSAGE"}};
  for (const auto& [name, stored] : state.volumes) {
    const Volume& volume = stored.volume;
    const Strings jobs = JobsWith(state, volume);
    rows.push_back({volume.name, volume.host, StateOf(fleet, volume), or_dash(volume.project),
                    jobs.empty() ? no_jobs : absl::StrJoin(jobs, ","),
                    or_dash(volume.source + volume.path + volume.target), NotesOn(state, volume)});
  }
  return PrintFleetListing(session, fleet, rows, {{"volumes", VolumesJson(fleet)}});
}

}  // namespace

Json VolumesJson(const ReadableFleet& fleet) {
  const FleetState& state = fleet.state;
  Json list = Json::array();
  for (const auto& [name, stored] : state.volumes) {
    const Volume& volume = stored.volume;
    list.push_back({{"name", volume.name},
                    {"host", volume.host},
                    {"state", StateOf(fleet, volume)},
                    {"project", volume.project},
                    {"jobs", JobsWith(state, volume)},
                    {"for", volume.source + volume.path + volume.target},
                    {"generation", volume.generation},
                    {"bytes", volume.bytes},
                    {"moved_to", volume.moved_to},
                    {"cause", volume.cause},
                    {"changed_at", volume.cause.empty() ? Json() : ToJson(volume.changed_at)},
                    {"backup_schedule", volume.backup ? volume.backup->schedule : ""},
                    {"backup_at",
                     volume.backup_at == absl::InfinitePast() ? Json() : ToJson(volume.backup_at)},
                    {"backup_problem", volume.backup_problem},
                    {"message", volume.problem}});
  }
  return list;
}

std::vector<cli::Command> VolumeListCommands() {
  return {{"fleet volumes", "", "Lists the volumes and their hosts", "",
           [](cli::FlagSet&) -> cli::Runner { return RunVolumes; }}};
}

}  // namespace stele::fleet
