// stele fleet volumes rm, release and use.
#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/result.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/data_map.h"
#include "src/fleet/scheduler/succession.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

constexpr char kUseCause[] = "`volumes use`";

struct VolumeFlags {
  std::string host;
  bool is_confirmed = false;
};

absl::StatusOr<std::vector<StoredVolume>> CopiesNamed(const FleetState& state,
                                                      const Strings& names) {
  if (names.empty()) {
    return BadArguments("give the name of a volume; `stele fleet volumes` lists them");
  }
  std::vector<StoredVolume> copies;
  for (const std::string& name : std::set(names.begin(), names.end())) {
    const size_t before = copies.size();
    for (const auto& [key, stored] : state.volumes) {
      if (key.first == name) copies.push_back(stored);
    }
    if (copies.size() > before) continue;
    return cli::Failure(cli::kExitError, absl::StrCat("there is no volume ", Quoted(name),
                                                      "; `stele fleet volumes` lists them"));
  }
  return copies;
}

// The one copy of each name that is meant.
absl::StatusOr<std::vector<StoredVolume>> ChosenCopies(const FleetState& state,
                                                       const Strings& names,
                                                       const std::string& host) {
  std::vector<StoredVolume> chosen;
  if (names.empty()) return CopiesNamed(state, names);
  for (const std::string& name : std::set(names.begin(), names.end())) {
    absl::StatusOr<std::vector<StoredVolume>> copies = CopiesNamed(state, {name});
    if (!copies.ok()) return copies;
    Strings hosts;
    for (const StoredVolume& copy : *copies) hosts.push_back(copy.volume.host);
    std::erase_if(*copies, [&](const StoredVolume& copy) {
      return !host.empty() && copy.volume.host != host;
    });
    if (copies->size() != 1) {
      return cli::Failure(cli::kExitError,
                          Printable(absl::StrCat(name, " is on ", absl::StrJoin(hosts, ", "),
                                                 "; choose one with --host")));
    }
    chosen.push_back(copies->front());
  }
  return chosen;
}

// No volume: deletes the record.
void AddChange(const StoredVolume& before, const std::optional<Volume>& after,
               Transaction& transaction) {
  const std::string key = VolumeKey(before.volume.host, before.volume.name);
  transaction.Append({{{key, Guard::Field::kModRevision, before.mod_revision}},
                      {{key, after ? std::optional(Encode(*after)) : std::nullopt}}});
}

absl::Status CommitVolumes(cli::Session& session, const Transaction& transaction) {
  const absl::StatusOr<Outcome> outcome = CommitFor(session, transaction);
  if (!outcome.ok() || outcome->succeeded) return outcome.status();
  return absl::AbortedError(
      "the volume has just changed; look at it again, and repeat the command");
}

// Prints a line for each copy as it is done, and at the end the JSON of them all.
class CopyReport {
 public:
  Json& Add(const Volume& copy, const std::string& result, const std::string& text) {
    cli::Tell(Printable(absl::StrCat(copy.name, " on ", copy.host, " ", text)) + "\n");
    return list_.emplace_back(CopyJson(copy, result));
  }

  void Print() const { cli::PrintResult("", {{"volumes", list_}}); }

 private:
  Json list_ = Json::array();
};

absl::Status RunRelease(const VolumeFlags& flags, cli::Session& session, const FleetState& state,
                        const Strings& names) {
  STELE_TRY_ASSIGN(const auto copies, ChosenCopies(state, names, flags.host));
  Transaction transaction;
  for (const StoredVolume& copy : copies) {
    Volume released = copy.volume;
    released.released = true;
    released.pending = false;
    if (!copy.volume.released) NoteCause(state, "`volumes release`", released);
    AddChange(copy, released, transaction);
  }
  STELE_TRY(CommitVolumes(session, transaction));
  CopyReport report;
  for (const StoredVolume& copy : copies) {
    report.Add(
        copy.volume, "released",
        absl::StrCat("is released: its jobs may start empty on another host. The data stays, and `",
                     UseCommand(copy.volume), "` returns to it"));
  }
  report.Print();
  return absl::OkStatus();
}

// The slots of the other copies go to the chosen one, unless each copy has slots of its own.
absl::Status AddUse(const VolumeFlags& flags, const FleetState& state, const std::string& name,
                    Transaction& transaction) {
  STELE_TRY_ASSIGN(const auto copies, CopiesNamed(state, {name}));
  const auto known = state.volumes.find({name, flags.host});
  if (known == state.volumes.end() && !flags.is_confirmed) {
    return cli::Failure(cli::kExitError,
                        Printable(absl::StrCat("no copy of ", name, " is known on ", flags.host,
                                               "; if you have copied the data there, add --yes")));
  }
  StoredVolume chosen =
      known != state.volumes.end() ? known->second : StoredVolume{copies.front().volume};
  if (known == state.volumes.end()) {
    if (!state.hosts.contains(flags.host)) {
      return BadArguments("there is no host " + Quoted(flags.host));
    }
    chosen.volume.host = flags.host;
    chosen.volume.users.clear();
  }
  Volume used = chosen.volume;
  if (used.released || known == state.volumes.end()) NoteCause(state, kUseCause, used);
  used.released = used.remove = false;
  used.moved_to.clear();
  used.generation = NextGeneration(state, name);
  if (flags.is_confirmed) {
    // Whatever the host has counts from now on.
    used.content = used.origin = used.problem = "";
    used.pending = false;
  }
  const bool leaves_for_good =
      used.path.empty() &&
      std::ranges::none_of(JobsWith(state, used), [&state](const std::string& each) {
        const Job& job = *state.jobs.at(each).job;
        return job.global || job.current.spec.container.disposable;
      });
  const auto in_force = std::ranges::count_if(copies, [&](const StoredVolume& copy) {
    return !copy.volume.released && !copy.volume.users.empty() && copy.volume.host != flags.host;
  });
  for (const StoredVolume& copy : copies) {
    Volume other = copy.volume;
    const bool has_same_slot =
        std::ranges::find_first_of(other.users, chosen.volume.users) != other.users.end();
    if (other.host == flags.host || other.released) continue;
    if (!has_same_slot && !other.users.empty() && (in_force > 1 || !chosen.volume.users.empty())) {
      continue;
    }
    for (const std::string& user : other.users) {
      if (!std::ranges::contains(used.users, user)) used.users.push_back(user);
    }
    other.released = true;
    other.pending = false;
    NoteCause(state, kUseCause, other);
    if (leaves_for_good) other.moved_to = flags.host;
    AddChange(copy, other, transaction);
  }
  AddChange(chosen, used, transaction);
  return absl::OkStatus();
}

// Why one of the volume's jobs would have no host; empty if all have one.
std::string ConflictOver(const FleetState& state, const Volume& volume) {
  const DataMap map(state);
  for (const std::string& name : JobsWith(state, volume)) {
    const Job& job = *state.jobs.at(name).job;
    const JobData data(job, job.current.spec.container);
    for (int64_t slot = 1; slot <= job.count; ++slot) {
      const std::optional<Hold> hold = map.HoldOf(data, slot);
      if (hold && hold->hosts.empty()) return absl::StrCat(name, ": ", hold->problem);
    }
  }
  return "";
}

// The volume whose former data this one keeps; empty if it is no such copy.
std::string ReplacedVolumeOf(const FleetState& state, const std::string& name) {
  const size_t infix = name.rfind(kReplacedInfix);
  const bool is_kept = infix != std::string::npos && JobsWith(state, {"", name}).empty();
  return is_kept ? name.substr(0, infix) : "";
}

// No job mounts such a copy by its name, so its data is copied back, and the present data set
// aside.
absl::Status UseReplaced(const std::string& host, cli::Session& session, const FleetState& state,
                         const Strings& names) {
  STELE_TRY_ASSIGN(const auto kept, ChosenCopies(state, names, host));
  Transfer transfer = {Transfer::Action::kCopy};
  std::vector<Volume> copies;
  for (const StoredVolume& each : kept) {
    const std::string name = ReplacedVolumeOf(state, each.volume.name);
    if (name.empty() || IsAmong(name, transfer.volumes)) {
      return BadArguments("give only replaced copies, and one for each volume");
    }
    const bool has_several = CopiesCalled(state, name, "").size() > 1;
    STELE_TRY_ASSIGN(Volume copy, OneCopyCalled(state, name, has_several ? host : "", "--host"));
    if (IsForeign(copy, each.volume.project)) {
      return CommandError(absl::StrCat(name, " now belongs to project ", copy.project,
                                       "; export the copy instead"));
    }
    if (kept.size() == 1) WarnOfInnerVolumes(state, copy, "this");
    copy.host = host;
    copy.source_digest.clear();
    copies.push_back(copy);
    transfer.volumes.push_back(name);
    transfer.snapshots.push_back(each.volume.name);
  }
  STELE_TRY(CheckReplacement(state, copies, /*is_confirmed=*/true));
  TransferTickets tickets(session, state);
  STELE_TRY(tickets.Ask(host, transfer).status());
  STELE_TRY(tickets.Commit(copies, kUseCause));
  CopyReport report;
  for (size_t i = 0; i < copies.size(); ++i) {
    const std::string& source = transfer.snapshots[i];
    report.Add(copies[i], "used", "has the data of " + source)["from_volume"] = source;
  }
  report.Print();
  return AwaitCopies(session, copies);
}

// A copy may be chosen before its host can start the jobs.
absl::Status AwaitUse(cli::Session& session, const FleetState& before,
                      const std::vector<Volume>& copies) {
  const std::string& host = copies.front().host;
  const absl::Status awaited =
      before.hosts.contains(host) ? AwaitCopies(session, copies) : CommandError(host + " is down");
  if (awaited.ok()) return awaited;
  return CommandError(absl::StrCat("the copy stays chosen, but the jobs do not run on it yet: ",
                                   awaited.message(), "; follow them with `stele fleet ps`"));
}

absl::Status RunUse(const VolumeFlags& flags, cli::Session& session, const FleetState& state,
                    const Strings& arguments) {
  if (flags.host.empty() || arguments.empty()) {
    return BadArguments("give the volumes, and their host with --host");
  }
  for (const std::string& name : arguments) {
    if (!ReplacedVolumeOf(state, name).empty()) {
      return UseReplaced(flags.host, session, state, arguments);
    }
  }
  const std::set names(arguments.begin(), arguments.end());
  Transaction transaction;
  for (const std::string& name : names) STELE_TRY(AddUse(flags, state, name, transaction));
  const FleetState after = StateAfter(state, transaction);
  for (const std::string& name : names) {
    const std::string conflict = ConflictOver(after, after.volumes.at({name, flags.host}).volume);
    if (conflict.empty()) continue;
    return cli::Failure(cli::kExitError, Printable("nothing was changed, because then " + conflict +
                                                   ", and name all of the job's volumes"));
  }
  STELE_TRY(CommitVolumes(session, transaction));
  std::vector<Volume> copies;
  CopyReport report;
  for (const std::string& name : names) {
    report.Add(copies.emplace_back(after.volumes.at({name, flags.host}).volume), "used",
               "is the copy to use; its jobs move there");
  }
  report.Print();
  return AwaitUse(session, state, copies);
}

absl::Status RunRemove(const VolumeFlags& flags, cli::Session& session, const FleetState& state,
                       const Strings& names) {
  STELE_TRY_ASSIGN(const auto copies, ChosenCopies(state, names, flags.host));
  Transaction transaction;
  std::vector<Volume> deleted;
  std::vector<Volume> forgotten;
  for (const StoredVolume& copy : copies) {
    Volume volume = copy.volume;
    if (DisputesTheStore(state, volume.host)) {
      return CommandError(absl::StrCat(volume.host,
                                       " does not follow this store, and may be using ",
                                       volume.name, "; see `stele fleet hosts`"));
    }
    const Strings jobs = volume.released ? Strings() : JobsWith(state, volume);
    const bool is_up = state.hosts.contains(volume.host);
    const std::string user = !jobs.empty() ? jobs.front()
                             : is_up       ? InstanceWith(state, volume)
                                           : "";
    if (!user.empty()) {
      return cli::Failure(cli::kExitError, Printable(absl::StrCat(user, " has ", volume.name,
                                                                  "; stop its job first")));
    }
    const bool is_ours =
        volume.path.empty() && (volume.name.starts_with("stele") || !volume.target.empty());
    (is_ours && is_up ? deleted : forgotten).push_back(volume);
    volume.remove = true;
    volume.problem.clear();
    AddChange(copy, is_ours && is_up ? std::optional(volume) : std::nullopt, transaction);
  }
  if (!flags.is_confirmed) {
    return cli::Failure(cli::kExitError,
                        Printable(absl::StrCat("this deletes ", absl::StrJoin(names, ", "),
                                               " for good; add --yes")));
  }
  absl::Status status = CommitVolumes(session, transaction);
  if (!status.ok()) return status;
  CopyReport report;
  for (const Volume& volume : forgotten) {
    report.Add(
        volume, "forgotten",
        "is forgotten. Its files stay, because the host is down or the fleet did not make them");
  }
  for (const Volume& volume : deleted) {
    const absl::Status removed = Await(session, {}, {std::bind_front(JudgeRemoval, volume)});
    if (removed.ok()) report.Add(volume, "removed", "is removed");
    status.Update(removed);
  }
  report.Print();
  return status;
}

std::function<cli::Runner(cli::FlagSet&)> PrepareVolumeChange(
    absl::Status (*run)(const VolumeFlags&, cli::Session&, const FleetState&, const Strings&),
    const char* yes_help) {
  return [run, yes_help](cli::FlagSet& set) -> cli::Runner {
    auto flags = std::make_shared<VolumeFlags>();
    set.Add("host", &flags->host, "The host of the copy that is meant");
    if (yes_help != nullptr) set.Add("yes", &flags->is_confirmed, yes_help);
    return [run, flags](cli::Session& session, const Strings& arguments) {
      // Agents also write to the records.
      for (int attempts = 5;;) {
        STELE_TRY_ASSIGN(const FleetState state, LoadFleet(session));
        Strings names = arguments;
        for (std::string& name : names) {
          std::set<std::string> meant;
          for (const Volume& copy : CopiesCalled(state, name, "")) meant.insert(copy.name);
          if (meant.size() == 1) name = *meant.begin();
        }
        absl::Status status = run(*flags, session, state, names);
        if (!absl::IsAborted(status)) return status;
        if (--attempts == 0) return CommandError(std::string(status.message()));
      }
    };
  };
}

}  // namespace

std::vector<cli::Command> VolumeCommands() {
  return {
      {"fleet volumes rm", "<volume>...", "Deletes volumes that no job has", "",
       PrepareVolumeChange(RunRemove, "Delete the data")},
      {"fleet volumes release", "<volume>...", "Lets a volume's jobs start empty on another host",
       "", PrepareVolumeChange(RunRelease, nullptr)},
      {"fleet volumes use", "<volume>... --host <host>",
       "Moves a volume's jobs to the copy on a host",
       "It copies no data between hosts. For a volume with -replaced- in its name, it brings that\n"
       "data back, and keeps the present data in the same way.\n",
       PrepareVolumeChange(RunUse, "The data has been copied to the host by hand")},
  };
}

}  // namespace stele::fleet
