// stele fleet volumes move, export and import.
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/command/result.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/succession.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/volume_import.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

struct MoveFlags {
  std::string from;
  std::string to;
  const cli::FlagSet* set = nullptr;

  void Register(cli::FlagSet& flags) {
    set = &flags;
    flags.Add("to", &to, "The host that gets the volume");
    flags.Add("from", &from, "The host of the copy that is meant");
    flags.Add("host", &from, "The same as --from");
  }
};

// Adds the volumes that must stay together with `copies`. Returns the jobs that have them.
absl::StatusOr<Strings> AddCompanions(const FleetState& state, std::vector<Volume>& copies) {
  Strings jobs;
  for (size_t next = 0; next < copies.size(); ++next) {
    for (const std::string& name : JobsWith(state, copies[next])) {
      const Job& job = *state.jobs.at(name).job;
      if (job.global) return CommandError(name + " is global, so each host has its own volume");
      if (!IsAmong(name, jobs)) jobs.push_back(name);
      for (const auto& [key, stored] : state.volumes) {
        const Volume& other = stored.volume;
        if (other.host != copies[0].host || !IsActive(other) ||
            !Mounts(name, job.current.spec.container, other) ||
            std::ranges::contains(copies, other)) {
          continue;
        }
        if (!other.path.empty()) {
          return CommandError(absl::StrCat(
              name, " also has the host path ", other.path,
              "; copy it yourself, and run `stele fleet volumes release ",
              cli::AsArgument(other.name), " --host ", cli::AsArgument(other.host), "`"));
        }
        copies.push_back(other);
      }
    }
  }
  return jobs;
}

absl::Status MoveCopies(cli::Session& session, const FleetState& state, std::vector<Volume>& copies,
                        const std::string& to) {
  STELE_TRY_ASSIGN(const Strings jobs, AddCompanions(state, copies));
  const std::string from = copies[0].host;
  Transfer sending = {Transfer::Action::kSend};
  for (Volume& copy : copies) {
    copy.host = to;
    sending.volumes.push_back(copy.name);
    for (const Volume& rival : RivalsOf(state, copy)) {
      if (rival.host == from) continue;
      return CommandError(absl::StrCat(rival.host, " also has a copy of ", copy.name,
                                       " in use; release or remove one of the two first"));
    }
  }
  TransferTickets tickets(session, state);
  STELE_TRY(CheckPlacement(state, copies));
  STELE_TRY(tickets.Issue(from, sending));
  STELE_TRY(tickets.Issue(to, {Transfer::Action::kReceive, sending.volumes, from, jobs}));
  sending.holds = true;
  absl::Status status = tickets.Run(to, nullptr, [&] { return tickets.Issue(from, sending); });
  if (!status.ok()) {
    return CommandError(absl::StrCat(status.message(), ". The data stays on ", from));
  }
  return tickets.Commit(copies, kMoveCause);
}

absl::Status RunMove(const MoveFlags& flags, cli::Session& session, const FleetState& state,
                     const Strings& arguments) {
  if (flags.set->IsGiven("from") && flags.set->IsGiven("host")) {
    return BadArguments(
        "--host is the same as --from; give one of them, and the new host with --to");
  }
  if (arguments.size() != 1 || flags.to.empty()) {
    return BadArguments("give one volume and a host: move shop/data --to host2");
  }
  STELE_TRY_ASSIGN(const Volume copy, OneCopyCalled(state, arguments[0], flags.from, "--from"));
  if (!IsActive(copy)) {
    return CommandError(absl::StrCat(copy.name, " on ", copy.host, " is released; `",
                                     UseCommand(copy), "` returns to it"));
  }
  std::vector<Volume> copies = {copy};
  const bool moves = copy.host != flags.to;
  if (moves) STELE_TRY(MoveCopies(session, state, copies, flags.to));
  std::string report;
  Json list = Json::array();
  for (const Volume& each : copies) {
    report += Printable(absl::StrCat(each.name, " is on ", flags.to,
                                     moves ? "; the old copy stays on " + copy.host : " already")) +
              "\n";
    list.emplace_back(CopyJson(each, moves ? "moved" : "unchanged"))["from_host"] = copy.host;
  }
  cli::PrintResult(report, {{"volumes", list}});
  return AwaitCopies(session, copies);
}

struct ExportFlags {
  std::string host;
  bool is_live = false;

  void Register(cli::FlagSet& flags) {
    flags.Add("host", &host, "The host of the copy that is meant");
    flags.Add("live", &is_live, "Stop no container; the files may then not fit together");
  }
};

absl::Status RunExport(const ExportFlags& flags, cli::Session& session, const FleetState& state,
                       const Strings& arguments) {
  if (arguments.size() != 1 || isatty(STDOUT_FILENO) == 1) {
    return BadArguments("give one volume, and redirect the output: export shop/data > data.tar");
  }
  STELE_TRY_ASSIGN(const Volume copy, OneCopyCalled(state, arguments[0], flags.host, "--host"));
  if (copy.pending) return CommandError(copy.name + " is getting new data; try again");
  WarnOfInnerVolumes(state, copy, "the export");
  TransferTickets tickets(session, state);
  STELE_TRY(tickets.Issue(
      copy.host,
      {.action = Transfer::Action::kExport, .volumes = {copy.name}, .live = flags.is_live}));
  return tickets.Run(copy.host, WriteToStdout);
}

struct ImportFlags {
  std::string host;
  bool is_confirmed = false;

  void Register(cli::FlagSet& flags) {
    flags.Add("host", &host, "The host that gets the data (default: the volume's)");
    flags.Add("yes", &is_confirmed, "Replace the data that the volume has");
  }
};

// The volume that a project will find when it is applied.
absl::StatusOr<Volume> NewVolumeCalled(const FleetState& state, const std::string& word,
                                       const std::string& host) {
  for (const auto& [job, stored] : state.jobs) {
    if (!stored.job || host.empty()) continue;
    for (const DataUse& use : DataOf(job, stored.job->current.spec.container)) {
      if (IsCalled(use.volume, word)) return use.volume;
    }
  }
  const auto [project, key] =
      std::pair<std::string, std::string>(absl::StrSplit(word, absl::MaxSplits('/', 1)));
  const bool is_path = key.starts_with('.');
  if (host.empty() || !ValidateJobName(project).ok() || !(is_path || ValidateHostName(key).ok())) {
    return CommandError(absl::StrCat("there is no volume ", Quoted(word),
                                     "; to create one, give PROJECT/NAME and --host"));
  }
  if (is_path) return Volume{host, StandInName(project, WithoutTrailingSlash(key)), project};
  return Volume{host, ProjectVolumeName(project, key), project, key};
}

absl::Status RunImport(const ImportFlags& flags, cli::Session& session, const FleetState& state,
                       const Strings& arguments) {
  const std::string path = arguments.size() == 2 ? arguments[1] : "-";
  if (arguments.empty() || arguments.size() > 2 || (path == "-" && isatty(STDIN_FILENO) == 1)) {
    return BadArguments("give one volume, and a directory or a tar file: import shop/data ./data");
  }
  const std::string& word = arguments[0];
  const size_t known = CopiesCalled(state, word, "").size();
  STELE_TRY_ASSIGN(Volume copy,
                   known == 0 ? NewVolumeCalled(state, word, flags.host)
                              : OneCopyCalled(state, word, known > 1 ? flags.host : "", "--host"));
  WarnOfInnerVolumes(state, copy, "the import");
  if (!flags.host.empty()) copy.host = flags.host;
  std::error_code ignored;
  const bool is_own_file =
      IsStandIn(copy.name) && std::filesystem::equivalent(path, copy.source, ignored);
  const bool is_archive = !is_own_file && !std::filesystem::is_directory(path, ignored);
  STELE_TRY(CheckReplacement(state, {copy}, flags.is_confirmed));
  STELE_TRY(ImportVolume(session, state, copy, path, is_archive));
  cli::PrintResult(Printable(absl::StrCat(copy.name, " on ", copy.host, " is imported")) + "\n",
                   {{"volumes", Json::array({CopyJson(copy, "imported")})}});
  return AwaitCopies(session, {copy});
}

}  // namespace

std::vector<cli::Command> VolumeCopyCommands() {
  return {
      {"fleet volumes move", "<volume> --to <host>", "Moves a volume and its jobs to another host",
       "  stele fleet volumes move shop/data --to host2\n"
       "\n"
       "The jobs stop only for the last changes. Their other volumes move too.\n",
       OnFleet(RunMove)},
      {"fleet volumes export", "<volume>", "Writes a volume to the standard output as a tar file",
       "  stele fleet volumes export shop/data > data.tar\n"
       "\n"
       "The containers that write to it stop for a moment.\n",
       OnFleet(RunExport)},
      {"fleet volumes import", "<volume> [directory or tar file]", "Fills a volume with new data",
       "  stele fleet volumes import shop/data data.tar --host host1\n", OnFleet(RunImport)},
  };
}

}  // namespace stele::fleet
