#include "src/stele/fleet/volume_import.h"

#include <fcntl.h>

#include <algorithm>
#include <deque>
#include <future>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/descriptor.h"
#include "src/base/status_macros.h"
#include "src/command/progress.h"
#include "src/command/system/files.h"
#include "src/fleet/compose/source_folders.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/transfer/tar.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

// An agent takes only small requests, so several are in flight.
class ArchiveUpload {
 public:
  ArchiveUpload(const TransferTickets& tickets, std::string host)
      : tickets_(tickets), host_(std::move(host)) {}

  absl::Status Add(std::string_view bytes) {
    constexpr size_t kInFlight = 8;
    if (piece_.size() + bytes.size() > kMaxExecBody) Flush(offset_ == 0 ? 0 : kInFlight);
    piece_ += bytes;
    return status_;
  }

  absl::Status Finish() {
    Flush(0);
    return status_;
  }

 private:
  void Flush(size_t left_in_flight) {
    calls_.push_back(std::async(std::launch::async, &ArchiveUpload::Post, this, offset_, piece_));
    offset_ += std::exchange(piece_, "").size();
    for (; calls_.size() > left_in_flight; calls_.pop_front()) status_.Update(calls_.front().get());
  }

  absl::Status Post(size_t offset, const std::string& piece) const {
    STELE_TRY_ASSIGN(const auto agent, tickets_.ClientFor(host_));
    for (int attempts = 3;;) {
      const auto sent = agent->Call({absl::StrCat("/v1/transfer/input?offset=", offset), piece});
      if (sent.ok() || --attempts == 0) return sent.status();
    }
  }

  const TransferTickets& tickets_;
  const std::string host_;
  std::string piece_;
  size_t offset_ = 0;
  absl::Status status_;
  std::deque<std::future<absl::Status>> calls_;
};

absl::Status ReadArchive(const std::string& path, const OnBytes& on_bytes) {
  const Descriptor file(path == "-" ? dup(STDIN_FILENO) : open(path.c_str(), O_RDONLY | O_CLOEXEC));
  for (std::string piece(64 << 10, '\0');;) {
    const ssize_t size = file ? read(file.get(), piece.data(), piece.size()) : -1;
    if (size < 0) return SystemError("cannot read " + path);
    absl::Status taken = on_bytes({piece.data(), static_cast<size_t>(size)});
    if (size == 0 || !taken.ok()) return taken;
  }
}

absl::Status UploadPath(const TransferTickets& tickets, const std::string& host,
                        const std::string& path, bool is_archive) {
  std::optional<cli::Progress> progress;
  if (const int64_t total = path == "-" ? 0 : DiskUsageOf(path); total > 0) {
    progress.emplace("uploading", total, cli::Progress::Unit::kBytes);
  }
  ArchiveUpload upload(tickets, host);
  const auto add = [&](std::string_view bytes) {
    if (progress) progress->Advance(std::ssize(bytes));
    return upload.Add(bytes);
  };
  absl::Status status =
      is_archive ? ReadArchive(path, add) : PackTar(path, /*may_change=*/false, add);
  if (status.ok()) status = upload.Finish();
  return status.ok() ? status
                     : CommandError(absl::StrCat("cannot import ", path, ": ", status.message()));
}

Plan PlanWith(const FleetState& state, const std::vector<JobChange>& changes) {
  FleetState applied = state;
  Strings jobs;
  for (const JobChange& change : changes) {
    applied.jobs[jobs.emplace_back(change.after.name)].job = change.after;
  }
  return TrialPlan(applied, jobs);
}

}  // namespace

absl::Status ImportVolume(cli::Session& session, const FleetState& state, const Volume& copy,
                          const std::string& path, bool is_archive) {
  TransferTickets tickets(session, state);
  STELE_TRY(tickets.Issue(copy.host, {Transfer::Action::kImport, {copy.name}}));
  STELE_TRY(UploadPath(tickets, copy.host, path, is_archive));
  STELE_TRY(tickets.Run(copy.host));
  Volume imported = copy;
  imported.source_digest = IsStandIn(copy.name) && !is_archive ? SourceDigest(path) : "";
  return tickets.Commit({imported}, "an import");
}

Strings KeysOfImports(const FleetState& state, const StringMap& paths,
                      const std::vector<JobChange>& changes) {
  if (paths.empty()) return {};
  Strings keys;
  for (const Action& action : PlanWith(state, changes).actions) {
    if (action.volume && paths.contains(action.volume->name) &&
        CopiesCalled(state, action.volume->name, "").empty()) {
      keys.push_back(VolumeKey(action.volume->host, action.volume->name));
    }
  }
  return keys;
}

absl::Status CheckMayImport(cli::Session& session, const Strings& keys) {
  const auto is_denied = [&session](const std::string& key) {
    return key.starts_with(kHostsPrefix) && !MayWrite(session, key);
  };
  return std::ranges::any_of(keys, is_denied)
             ? NameGrants(session, MayNotTransfer(), GrantsToWrite(keys))
             : CheckMayWrite(session, keys);
}

absl::Status ImportLargePaths(cli::Session& session, const FleetState& state,
                              const StringMap& paths, const std::vector<JobChange>& changes,
                              bool dry_run) {
  if (paths.empty()) return absl::OkStatus();
  const Plan plan = PlanWith(state, changes);
  for (const auto& entry : paths) {
    const auto& [name, path] = entry;
    if (!CopiesCalled(state, name, "").empty()) {
      cli::Warn(absl::StrCat(path,
                             " is not sent, because it does not fit into a job and its volume "
                             "exists; `stele fleet volumes import ",
                             cli::AsArgument(name), " ", cli::AsArgument(path),
                             " --yes` replaces the volume's data"));
      continue;
    }
    PrintStep(absl::StrCat("importing ", Printable(path), dry_run ? " (dry run)" : ""));
    if (dry_run) continue;
    const auto placed = std::ranges::find_if(plan.actions, [&entry](const Action& action) {
      return action.volume && action.volume->name == entry.first;
    });
    if (placed == plan.actions.end()) {
      return CommandError(
          absl::StrCat("no host can take ", path,
                       plan.unplaced.empty() ? "" : ": " + plan.unplaced.begin()->second.reason));
    }
    absl::Status imported =
        ImportVolume(session, state, *placed->volume, path, /*is_archive=*/false);
    if (!imported.ok()) {
      return NameGrants(session, imported, {cli::KeyGrant::ReadWrite(kHostsPrefix)});
    }
  }
  return absl::OkStatus();
}

absl::Status CheckImportsAreCurrent(const FleetState& state, const StringMap& paths) {
  for (const auto& [name, path] : paths) {
    for (const Volume& copy : CopiesCalled(state, name, "")) {
      if (!IsActive(copy) || copy.source_digest.empty() ||
          copy.source_digest == SourceDigest(path)) {
        continue;
      }
      return CommandError(
          absl::StrCat("nothing was changed, because ", path,
                       " has changed since its import, and is too large to be sent with the job. "
                       "Add --keep-imported to leave the volume's data as it is; or replace all of "
                       "that first: stele fleet volumes import ",
                       cli::AsArgument(name), " ", cli::AsArgument(path), " --yes"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckMountedSources(const FleetState& state, const ComposeFile& file,
                                 const std::vector<JobChange>& changes) {
  for (const JobChange& change : changes) {
    const ContainerSpec& spec = change.after.current.spec.container;
    const auto build = std::ranges::find(file.builds, spec.image, &ImageBuild::image);
    for (const Mount& mount : spec.mounts) {
      const auto path = file.imports.find(mount.volume);
      if (build == file.builds.end() || path == file.imports.end() ||
          !IsSourceOf(*build, path->second)) {
        continue;
      }
      const std::string advice =
          absl::StrCat(change.after.name, " mounts ", path->second, " at ", mount.target,
                       ", and that folder is too large to be sent with each deployment. Remove the "
                       "mount, and let the Dockerfile copy the code");
      const std::vector<Volume> copies = CopiesCalled(state, mount.volume, "");
      if (copies.empty()) {
        cli::Warn(Printable(advice));
        continue;
      }
      // Release 0.4.0 and restores leave no digest.
      const bool is_current =
          copies[0].source_digest.empty()
              ? change.before && change.before->current.spec.container.image_id == spec.image_id
              : copies[0].source_digest == SourceDigest(path->second);
      if (is_current) continue;
      return CommandError(absl::StrCat(
          "nothing was changed, because the container would run older code: ", advice,
          "; or replace all files of its volume first: stele fleet volumes import ",
          cli::AsArgument(mount.volume), " ", cli::AsArgument(path->second), " --yes"));
    }
  }
  return absl::OkStatus();
}

}  // namespace stele::fleet
