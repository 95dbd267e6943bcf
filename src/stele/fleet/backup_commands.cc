// stele fleet volumes backup, backups, restore and dump.
#include <algorithm>
#include <map>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/command/listing.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/succession.h"
#include "src/fleet/transfer/backup_catalog.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/volume_transfer.h"
#include "src/text/time_text.h"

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

  void Register(cli::FlagSet& flags) {
    BackupChoice::Register(flags);
    flags.Add("yes", &is_confirmed, "Replace the data that the volumes have");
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
                                        const std::string& given_host, const Words& words) {
  const absl::StatusOr<std::string> host = HostWithBackups(state, given_host);
  if (!host.ok()) return host.status();
  const auto listed = TransferTickets(session, state).Ask(*host, {Transfer::Action::kListBackups});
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

// One for each volume.
absl::StatusOr<Snapshots> ChooseSnapshots(const BackupChoice& flags, cli::Session& session,
                                          const FleetState& state, const Words& words) {
  const std::optional<absl::Time> until =
      flags.at.empty() ? absl::InfiniteFuture()
                       : text::ParseTime(flags.at, absl::Now(), text::LocalZone());
  if (!until) return BadArguments("--at: give a time such as '2026-12-24 14:00'");
  absl::StatusOr<Snapshots> all = LoadSnapshots(session, state, flags.host, words);
  if (!all.ok()) return all;
  std::map<std::string, Snapshots> by_volume;
  for (const Snapshot& each : *all) {
    if (absl::ToUnixSeconds(each.time) > absl::ToUnixSeconds(*until) ||
        (flags.number != 0 && each.number != flags.number)) {
      continue;
    }
    by_volume[VolumeIdentity(each.label)].push_back(each);
  }
  Snapshots chosen;
  for (const auto& [name, snapshots] : by_volume) {
    const absl::StatusOr<Snapshot> latest = LatestSnapshot(snapshots);
    if (!latest.ok()) return CommandError(std::string(latest.status().message()));
    chosen.push_back(*latest);
  }
  for (const std::string& word : words) {
    const auto is_meant = [&word](const Snapshot& each) { return IsCalledOrIn(each.label, word); };
    if (std::ranges::any_of(chosen, is_meant)) continue;
    return CommandError(absl::StrCat("there is no such backup of ", Quoted(word),
                                     "; `stele fleet volumes backups` lists them"));
  }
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

absl::Status RunRestore(const RestoreFlags& flags, cli::Session& session, const FleetState& state,
                        const Words& words) {
  if (words.empty()) return BadArguments("give volumes or a project: restore shop/data");
  const absl::StatusOr<Snapshots> chosen = ChooseSnapshots(flags, session, state, words);
  if (!chosen.ok()) return chosen.status();
  std::map<std::string, std::pair<Transfer, std::vector<Volume>>> by_host;
  std::vector<Volume> all;
  std::string report;
  for (const Snapshot& snapshot : *chosen) {
    if (snapshot.kind == Snapshot::Kind::kDump) {
      return CommandError(absl::StrCat(
          "backup ", snapshot.number, " is a dump; feed the output of `stele fleet volumes dump ",
          VolumeIdentity(snapshot.label), "` to its program, and restore other volumes by name"));
    }
    const absl::StatusOr<Volume> copy = RestoredCopy(state, snapshot.label, flags.host);
    if (!copy.ok()) return copy.status();
    if (std::ranges::count(*chosen, snapshot.number, &Snapshot::number) < snapshot.parts) {
      cli::Warn(absl::StrCat("backup ", snapshot.number,
                             " also has other volumes of the job, which may then not fit ",
                             copy->name, "; give the project to restore them too"));
    }
    auto& [transfer, copies] = by_host[copy->host];
    transfer.action = Transfer::Action::kRestore;
    transfer.volumes.push_back(copy->name);
    transfer.snapshots.push_back(snapshot.id);
    copies.push_back(all.emplace_back(*copy));
    absl::StrAppend(&report, copy->name, " on ", copy->host, " is restored from backup ",
                    snapshot.number, " of ", cli::OutputTime(snapshot.time), "\n");
  }
  absl::Status status;
  for (const auto& [host, work] : by_host) {
    status.Update(CheckReplacement(state, work.second, flags.is_confirmed));
  }
  TransferTickets tickets(session, state);
  for (const auto& [host, work] : by_host) {
    if (status.ok()) status = tickets.Ask(host, work.first).status();
  }
  if (status.ok()) status = tickets.Commit(all);
  if (!status.ok()) return status;
  cli::Session::Write(report);
  return AwaitCopies(session, all);
}

absl::Status RunDump(const BackupChoice& flags, cli::Session& session, const FleetState& state,
                     const Words& words) {
  if (words.size() != 1) return BadArguments("give one volume: dump shop/data > shop.sql");
  const absl::StatusOr<Snapshots> chosen = ChooseSnapshots(flags, session, state, words);
  if (!chosen.ok()) return chosen.status();
  const Snapshot& snapshot = chosen->front();
  if (chosen->size() > 1 || snapshot.kind != Snapshot::Kind::kDump) {
    return CommandError("that is not one dump; see `stele fleet volumes backups`");
  }
  const std::string host = *HostWithBackups(state, flags.host);
  TransferTickets tickets(session, state);
  const absl::Status issued = tickets.Issue(host, {.action = Transfer::Action::kDump,
                                                   .volumes = {snapshot.label.name},
                                                   .snapshots = {snapshot.id}});
  return issued.ok() ? tickets.Run(host, WriteToStdout) : issued;
}

absl::Status RunBackups(const BackupHostFlag& flags, cli::Session& session, const FleetState& state,
                        const Words& words) {
  const absl::StatusOr<Snapshots> all = LoadSnapshots(session, state, flags.host, words);
  if (!all.ok()) return all.status();
  std::vector<Words> rows = {{"BACKUP", "TIME", "VOLUME", "HOST", "KIND", "HISTORY"}};
  Json list = Json::array();
  for (const Snapshot& each : *all) {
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
                       const Words& words) {
  if (words.size() != 1) return BadArguments("give one volume: backup shop/data");
  const absl::StatusOr<Volume> copy = OneCopyCalled(state, words[0], flags.host, "--host");
  if (!copy.ok()) return copy.status();
  if (!IsInForce(*copy)) return CommandError(copy->name + " is released; export it instead");
  Words names = {copy->name};
  for (const auto& [name, stored] : state.volumes) {
    if (copy->backup && stored.volume.backup_job == copy->backup_job && name.second == copy->host &&
        name.first != copy->name) {
      names.push_back(name.first);
    }
  }
  const auto number =
      TransferTickets(session, state).Ask(copy->host, {Transfer::Action::kBackUp, names});
  if (!number.ok()) return number.status();
  cli::Session::Write(
      Printable(absl::StrCat("backup ", *number, " has ", absl::StrJoin(names, ", "))) + "\n");
  return AwaitCopies(session, {*copy});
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
       "\n"
       "The former data is kept as a released volume.\n",
       OnFleet(RunRestore)},
      {"fleet volumes dump", "<volume>", "Prints a backup that a job's dump command has made", "",
       OnFleet(RunDump)},
  };
}

}  // namespace stele::fleet
