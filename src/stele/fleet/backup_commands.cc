// stele fleet volumes backup, backups, restore and dump.
#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"
#include "src/command/listing.h"
#include "src/command/result.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/data_relations.h"
#include "src/fleet/scheduler/succession.h"
#include "src/fleet/transfer/backup_catalog.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

struct BackupHostFlag {
  std::string host;

  void Register(cli::FlagSet& flags) { flags.Add("host", &host, "The host whose agent does it"); }
};

struct BackupChoice : BackupHostFlag {
  std::string at;
  int64_t number = 0;

  void Register(cli::FlagSet& flags) {
    BackupHostFlag::Register(flags);
    flags.Add("at", &at, "Take the last backup up to this time, such as 'yesterday 14:00'");
    flags.Add("backup", &number, "Take the backup with this number");
  }
};

struct RestoreFlags : BackupChoice {
  bool is_confirmed = false;
  std::string into;

  void Register(cli::FlagSet& flags) {
    BackupChoice::Register(flags);
    flags.Add("yes", &is_confirmed, "Replace the data that the volumes have");
    flags.Add("into", &into,
              "Restore into the volumes of this project, and leave the original alone");
  }
};

bool IsCalledOrIn(const Volume& volume, const std::string& word) {
  return volume.project == word || IsCalled(volume, word);
}

absl::StatusOr<std::string> HostWithBackups(const FleetState& state, const std::string& given) {
  if (!given.empty()) return given;
  for (const auto& [name, stored] : state.hosts) {
    if (stored.host && stored.host->makes_backups && stored.host->problem.empty()) return name;
  }
  return CommandError("no available host has an agent with --backup-url");
}

// Those of the volumes and projects in `words`, or all. Without drafts.
absl::StatusOr<Snapshots> LoadSnapshots(cli::Session& session, const FleetState& state,
                                        const std::string& given_host, const Strings& words) {
  STELE_TRY_ASSIGN(const std::string host, HostWithBackups(state, given_host));
  const auto listed = TransferTickets(session, state).Ask(host, {Transfer::Action::kListBackups});
  absl::StatusOr<Snapshots> all = listed.ok() ? DecodeSnapshots(*listed) : listed.status();
  if (!all.ok()) return all;
  std::erase_if(*all, [&words](const Snapshot& each) {
    return each.kind == Snapshot::Kind::kDraft ||
           (!words.empty() &&
            std::ranges::none_of(words, std::bind_front(IsCalledOrIn, each.label)));
  });
  return all;
}

// The same for all names that a volume of a project has had.
std::string VolumeIdentity(const Volume& label) {
  const bool has_key = !label.project.empty() && !label.source.empty() && !IsStandIn(label.name);
  return has_key ? label.project + "/" + label.source : label.name;
}

// A name means the volume that has it now, not that of a project which had it before.
bool IsMeantBy(const FleetState& state, const Volume& label, const std::string& word) {
  return IsCalledOrIn(label, word) &&
         std::ranges::none_of(CopiesCalled(state, word, ""), [&label](const Volume& copy) {
           return IsForeign(copy, label.project);
         });
}

// Whether `host` has a copy of the volume, and the backup is that of another replica.
bool IsOfOtherReplica(const FleetState& state, Volume label, const std::string& host) {
  const std::vector<Volume> own = CopiesCalled(state, VolumeIdentity(label), host);
  if (host.empty() || own.empty() || !IsActive(own[0]) || own[0].origin.starts_with(label.origin)) {
    return false;
  }
  label.name = own[0].name;
  return !std::ranges::contains(RivalsOf(state, label), own[0]);
}

// Volumes that were backed up together must come from one backup.
absl::Status CheckUnmixed(const std::map<std::string, Snapshots>& by_volume) {
  std::set<int64_t> numbers;
  for (const auto& [name, snapshots] : by_volume) numbers.insert(snapshots.back().number);
  for (const auto& [name, snapshots] : by_volume) {
    for (const Snapshot& each : snapshots) {
      if (each.number == snapshots.back().number || !numbers.contains(each.number)) continue;
      return CommandError(absl::StrCat("this would mix backups ", each.number, " and ",
                                       snapshots.back().number,
                                       ", which have different volumes beside ", name,
                                       "; choose one with --backup, or name the volumes"));
    }
  }
  return absl::OkStatus();
}

// The last of each volume. If that backup has both a dump and files, it is the `preferred` one.
absl::StatusOr<Snapshots> LatestOfEach(const std::map<std::string, Snapshots>& by_volume,
                                       Snapshot::Kind preferred) {
  Snapshots chosen;
  for (const auto& [name, snapshots] : by_volume) {
    const absl::StatusOr<Snapshot> latest = LatestSnapshot(snapshots);
    if (!latest.ok()) return CommandError(std::string(latest.status().message()));
    chosen.push_back(*latest);
    for (const Snapshot& each : snapshots) {
      if (each.number == latest->number && each.kind == preferred) chosen.back() = each;
    }
  }
  STELE_TRY(CheckUnmixed(by_volume));
  return chosen;
}

// Without the job, as after the loss of the store, any unnamed volume of the same slot counts.
bool IsInnerVolume(const FleetState& state, const Volume& inner, const Volume& outer) {
  for (const Volume& copy : CopiesCalled(state, VolumeIdentity(outer), "")) {
    if (JobsWith(state, copy).empty()) continue;
    return std::ranges::contains(InnerVolumesOf(state, copy), inner.name, &Volume::name);
  }
  return outer.target.empty() && !inner.target.empty() &&
         std::ranges::find_first_of(inner.users, outer.users) != inner.users.end();
}

void AddInnerSnapshots(const FleetState& state, const Snapshots& all, Snapshots& chosen) {
  for (const Snapshot& each : all) {
    const auto has_it = [&](const Snapshot& other) { return other.label.name == each.label.name; };
    const auto is_around = [&](const Snapshot& outer) {
      return outer.number == each.number && outer.kind == each.kind &&
             IsInnerVolume(state, each.label, outer.label);
    };
    if (each.kind == Snapshot::Kind::kFiles && std::ranges::none_of(chosen, has_it) &&
        std::ranges::any_of(chosen, is_around)) {
      chosen.push_back(each);
    }
  }
}

// One for each volume.
absl::StatusOr<Snapshots> ChooseSnapshots(const BackupChoice& flags, cli::Session& session,
                                          const FleetState& state, const Strings& words,
                                          Snapshot::Kind preferred) {
  const std::optional<absl::Time> until =
      flags.at.empty() ? absl::InfiniteFuture()
                       : text::ParseTime(flags.at, absl::Now(), text::LocalZone());
  if (!until) return BadArguments("--at: give a time such as '2026-12-24 14:00'");
  absl::StatusOr<Snapshots> all = LoadSnapshots(session, state, flags.host, {});
  if (!all.ok()) return all;
  std::map<std::string, Snapshots> by_volume;
  for (const Snapshot& each : *all) {
    if (absl::ToUnixSeconds(each.time) > absl::ToUnixSeconds(*until) ||
        (flags.number != 0 ? each.number != flags.number
                           : IsOfOtherReplica(state, each.label, flags.host)) ||
        std::ranges::none_of(
            words, [&](const std::string& word) { return IsMeantBy(state, each.label, word); })) {
      continue;
    }
    by_volume[VolumeIdentity(each.label)].push_back(each);
  }
  absl::StatusOr<Snapshots> chosen = LatestOfEach(by_volume, preferred);
  if (!chosen.ok()) return chosen;
  for (const std::string& word : words) {
    const auto is_meant = [&](const Snapshot& each) { return IsMeantBy(state, each.label, word); };
    if (std::ranges::any_of(*chosen, is_meant)) continue;
    return CommandError(absl::StrCat("there is no such backup of ", Quoted(word),
                                     flags.host.empty() ? "" : " for ", flags.host,
                                     "; `stele fleet volumes backups` lists them"));
  }
  AddInnerSnapshots(state, *all, *chosen);
  return chosen;
}

// The record that the restored data gets. In a new store, the volume may have another name.
absl::StatusOr<Volume> RestoredCopy(const FleetState& state, const Volume& label,
                                    const std::string& host) {
  Volume copy = label;
  copy.host.clear();
  for (const Volume& other : CopiesCalled(state, label.name, "")) {
    if (IsForeign(other, label.project)) copy.name = ProjectVolumeName(label.project, label.source);
  }
  const std::string identity = VolumeIdentity(label);
  for (const Volume& known : CopiesCalled(state, identity, "")) copy.name = known.name;
  for (const auto& [job, stored] : state.jobs) {
    if (!stored.job) continue;
    for (const DataUse& use : DataOf(job, stored.job->current.spec.container)) {
      if (IsCalled(use.volume, identity)) copy.name = use.volume.name;
    }
  }
  // Another fleet may still be continuing the backup's history, whose retention is then its own.
  copy.origin = absl::StrCat(label.origin, ".", NewTicketSecret().substr(0, 6));
  const std::vector<Volume> rivals = RivalsOf(state, copy);
  for (const Volume& rival : rivals) {
    if (rival.origin.starts_with(label.origin)) copy.origin = rival.origin;
  }
  copy.host = !host.empty() ? host : rivals.empty() ? label.host : rivals[0].host;
  if (state.hosts.contains(copy.host)) return copy;
  return CommandError(
      absl::StrCat(copy.host, " is not up; choose a host for ", copy.name, " with --host"));
}

// The same for another project. It never is a volume that the original has.
absl::StatusOr<Volume> CopyForProject(const FleetState& state, Volume label,
                                      const RestoreFlags& flags) {
  const std::string prefix = ProjectVolumeName(label.project, "");
  if (label.project == flags.into) {
    return BadArguments("--into: give another project than that of the backup");
  }
  if (label.project.empty() || (!label.name.starts_with(prefix) && label.source.empty())) {
    return CommandError(label.name +
                        " was not made for a Compose project, so --into has no name for it");
  }
  label.name = ProjectVolumeName(
      flags.into, label.name.starts_with(prefix) ? label.name.substr(prefix.size()) : label.source);
  for (std::string& user : label.users) user = flags.into + "." + user.substr(user.find('.') + 1);
  label.project = flags.into;
  absl::StatusOr<Volume> copy = RestoredCopy(state, label, flags.host);
  if (!copy.ok()) return copy;
  std::set<std::string> projects = {flags.into};
  for (const Volume& known : CopiesCalled(state, copy->name, "")) projects.insert(known.project);
  for (const std::string& job : JobsWith(state, *copy)) {
    projects.insert(state.jobs.at(job).job->current.spec.container.project);
  }
  if (projects.size() == 1) return copy;
  return CommandError(
      absl::StrCat("nothing was changed, because ", flags.into, " shares ", copy->name,
                   " with another project; give it its own volume, without `name` or `external`"));
}

// The files beside a dump were copied while in use, so they are restored only on exact request.
Snapshot::Kind KindToRestore(const RestoreFlags& flags, const Strings& words) {
  const bool has_project = std::ranges::any_of(
      words, [](const std::string& word) { return word.find_first_of("./") == std::string::npos; });
  return flags.number == 0 || has_project ? Snapshot::Kind::kDump : Snapshot::Kind::kFiles;
}

// The volumes of the projects in `words`, and those inside the replaced ones, that get no backup.
Strings VolumesNotRestored(const FleetState& state, const Strings& words,
                           const std::vector<Volume>& copies) {
  std::vector<Volume> replaced;
  for (const Volume& copy : copies) {
    std::ranges::copy(RivalsOf(state, copy), std::back_inserter(replaced));
  }
  std::vector<Volume> inner;
  for (const Volume& copy : replaced) {
    std::ranges::copy(InnerVolumesOf(state, copy), std::back_inserter(inner));
  }
  Strings left;
  for (const auto& [name, stored] : state.volumes) {
    const Volume& volume = stored.volume;
    if (IsActive(volume) &&
        (IsAmong(volume.project, words) || std::ranges::contains(inner, volume)) &&
        !std::ranges::contains(replaced, volume)) {
      left.push_back(absl::StrCat(volume.name, " on ", volume.host));
    }
  }
  return left;
}

absl::Status RunRestore(const RestoreFlags& flags, cli::Session& session, const FleetState& state,
                        const Strings& words) {
  if (words.empty()) return BadArguments("give volumes or a project: restore shop/data");
  if (!flags.into.empty() && !ValidateJobName(flags.into).ok()) {
    return BadArguments("--into: give the name of a project, in lower case");
  }
  STELE_TRY_ASSIGN(const Snapshots chosen,
                   ChooseSnapshots(flags, session, state, words, KindToRestore(flags, words)));
  std::map<std::string, std::pair<Transfer, std::vector<Volume>>> by_host;
  std::vector<Volume> all;
  std::string report;
  Json list = Json::array();
  for (const Snapshot& snapshot : chosen) {
    if (snapshot.kind == Snapshot::Kind::kDump) {
      return CommandError(absl::StrCat(
          "backup ", snapshot.number, " is a dump; feed the output of `stele fleet volumes dump ",
          cli::AsArgument(VolumeIdentity(snapshot.label)), " --backup ", snapshot.number,
          "` to its program, and restore other volumes by name. If the backup also lists files, "
          "they were copied while in use, which is not safe for a database; to restore those, name "
          "the volume and add --backup ",
          snapshot.number));
    }
    STELE_TRY_ASSIGN(Volume copy, flags.into.empty()
                                      ? RestoredCopy(state, snapshot.label, flags.host)
                                      : CopyForProject(state, snapshot.label, flags));
    if (flags.into.empty()) {
      copy.backup_at = absl::FromUnixSeconds(absl::ToUnixSeconds(snapshot.time));
    }
    if (std::ranges::count(chosen, snapshot.number, &Snapshot::number) < snapshot.parts) {
      cli::Warn(absl::StrCat("backup ", snapshot.number,
                             " also has other volumes of the job, which may then not fit ",
                             copy.name, "; give the project to restore them too"));
    }
    auto& [transfer, copies] = by_host[copy.host];
    transfer.action = Transfer::Action::kRestore;
    transfer.volumes.push_back(copy.name);
    transfer.snapshots.push_back(snapshot.id);
    copies.push_back(all.emplace_back(copy));
    absl::StrAppend(&report, copy.name, " on ", copy.host, " is restored from backup ",
                    snapshot.number, " of ", cli::OutputTime(snapshot.time), "\n");
    list.emplace_back(CopyJson(copy, "restored"))
        .update({{"backup", snapshot.number}, {"time", ToJson(snapshot.time)}});
  }
  const Strings left = VolumesNotRestored(state, flags.into.empty() ? words : Strings(), all);
  const Strings inner = VolumesNotRestored(state, {}, all);
  if (left != inner) {
    Strings names;
    for (const Snapshot& each : chosen) {
      names.push_back(cli::AsArgument(VolumeIdentity(each.label)));
    }
    return CommandError(absl::StrCat(
        "nothing was changed, because none of the chosen backups has ", absl::StrJoin(left, ", "),
        "; to restore only the others, name them in place of the project: ",
        absl::StrJoin(names, " ")));
  }
  absl::Status status;
  for (const auto& [host, work] : by_host) {
    status.Update(CheckReplacement(state, work.second, flags.is_confirmed));
  }
  TransferTickets tickets(session, state);
  for (const auto& [host, work] : by_host) {
    if (status.ok()) status = tickets.Ask(host, work.first).status();
  }
  if (status.ok()) status = tickets.Commit(all, "a restore");
  if (!status.ok()) return status;
  cli::PrintResult(report, {{"volumes", list}});
  STELE_TRY(AwaitCopies(session, all));
  if (inner.empty()) return absl::OkStatus();
  return CommandError(
      absl::StrCat("the backup lacks what is mounted inside the restored volumes, so ",
                   absl::StrJoin(inner, ", "),
                   " keeps its present data; `stele fleet volumes backups` lists other backups"));
}

absl::Status RunDump(const BackupChoice& flags, cli::Session& session, const FleetState& state,
                     const Strings& words) {
  if (words.size() != 1) return BadArguments("give one volume: dump shop/data > shop.sql");
  STELE_TRY_ASSIGN(const Snapshots chosen,
                   ChooseSnapshots(flags, session, state, words, Snapshot::Kind::kDump));
  const Snapshot& snapshot = chosen.front();
  if (chosen.size() > 1 || snapshot.kind != Snapshot::Kind::kDump) {
    return CommandError("that is not one dump; see `stele fleet volumes backups`");
  }
  const std::string host = *HostWithBackups(state, flags.host);
  TransferTickets tickets(session, state);
  STELE_TRY(tickets.Issue(host, {.action = Transfer::Action::kDump,
                                 .volumes = {snapshot.label.name},
                                 .snapshots = {snapshot.id}}));
  return tickets.Run(host, WriteToStdout);
}

absl::Status RunBackups(const BackupHostFlag& flags, cli::Session& session, const FleetState& state,
                        const Strings& words) {
  STELE_TRY_ASSIGN(const Snapshots all, LoadSnapshots(session, state, flags.host, words));
  std::vector<Strings> rows = {{"BACKUP", "TIME", "VOLUME", "HOST", "KIND", "HISTORY"}};
  Json list = Json::array();
  for (const Snapshot& each : all) {
    const Volume& label = each.label;
    rows.push_back({absl::StrCat(each.number), cli::OutputTime(each.time), VolumeIdentity(label),
                    label.host, NameOf(each.kind), label.origin});
    list.push_back({{"backup", each.number},
                    {"time", ToJson(each.time)},
                    {"volume", VolumeIdentity(label)},
                    {"host", label.host},
                    {"kind", NameOf(each.kind)},
                    {"history", label.origin},
                    {"snapshot", each.id}});
  }
  return cli::PrintListing(session, rows, {{"backups", list}});
}

absl::Status RunBackup(const BackupHostFlag& flags, cli::Session& session, const FleetState& state,
                       const Strings& words) {
  if (words.size() != 1) return BadArguments("give one volume: backup shop/data");
  STELE_TRY_ASSIGN(const Volume copy, OneCopyCalled(state, words[0], flags.host, "--host"));
  if (!IsActive(copy)) return CommandError(copy.name + " is released; export it instead");
  Strings names = {copy.name};
  for (const auto& [name, stored] : state.volumes) {
    if (copy.backup && stored.volume.backup_job == copy.backup_job && name.second == copy.host &&
        name.first != copy.name) {
      names.push_back(name.first);
    }
  }
  for (const Volume& inner : InnerVolumesOf(state, copy)) {
    if (!IsAmong(inner.name, names)) names.push_back(inner.name);
  }
  STELE_TRY_ASSIGN(
      const auto number,
      TransferTickets(session, state).Ask(copy.host, {Transfer::Action::kBackUp, names}));
  int64_t parsed = 0;
  cli::PrintResult(
      Printable(absl::StrCat("backup ", number, " has ", absl::StrJoin(names, ", "))) + "\n",
      {{"backup", absl::SimpleAtoi(number, &parsed) ? Json(parsed) : Json()},
       {"host", copy.host},
       {"volumes", names}});
  return AwaitCopies(session, {copy});
}

}  // namespace

std::vector<cli::Command> VolumeBackupCommands() {
  return {
      {"fleet volumes backup", "<volume>", "Backs a volume up now", "", OnFleet(RunBackup)},
      {"fleet volumes backups", "[volume or project]...", "Lists the backups of volumes", "",
       OnFleet(RunBackups)},
      {"fleet volumes restore", "<volume or project>...", "Restores volumes from their backups",
       "  stele fleet volumes restore shop/data --at 'yesterday 14:00' --yes\n"
       "  stele fleet volumes restore shop --host host2\n"
       "  stele fleet volumes restore shop --into practice\n"
       "\n"
       "The former data is kept as a released volume.\n",
       OnFleet(RunRestore)},
      {"fleet volumes dump", "<volume>", "Prints a backup that a job's dump command has made", "",
       OnFleet(RunDump)},
  };
}

}  // namespace stele::fleet
