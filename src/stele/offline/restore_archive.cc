#include "src/stele/offline/restore_archive.h"

#include <iostream>

#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/features/backup/archive/restore.h"
#include "src/storage/posix_file_system.h"

namespace stele::cli {
namespace {

void PrintUserChanges(const char* fate, const std::vector<std::string>& changes) {
  if (!changes.empty()) std::cerr << "These later changes to users and roles " << fate << ":\n";
  for (const std::string& change : changes) std::cerr << "  " << change << "\n";
}

}  // namespace

absl::Status RestoredBeforeError(const std::string& record) {
  return Failure(kExitError,
                 "this release has made this restore before, and has lost that volume since. To "
                 "get the same point again, delete " +
                     record + "; otherwise install a new release");
}

void ArchiveRestore::Register(FlagSet& flags) {
  flags.Add("to", &to_, "For an archive: `latest`, a revision, a time, or `index:N`");
  flags.Add("archive-id", &archive_id_, "Which archive at the URL (default: production's)");
  flags.Add("drill", &is_drill_, "For practice: the cluster gets other IDs, no CAs and no backup");
  flags.Add("new-cas", &makes_new_cas_,
            "Leave out the archive's CAs, so that --init makes new ones");
  flags.Add("old-users", &wants_old_users_,
            "Restore the users and roles of the point, instead of the newest");
  access_.Register(flags);
}

absl::Status ArchiveRestore::CheckUnused() const {
  if (to_ == "latest" && archive_id_.empty() && access_.key_file.empty() && !is_drill_) {
    return absl::OkStatus();
  }
  return Failure(kExitBadArguments,
                 "--to, --archive-id, --drill and --key-file need the URL of an archive, such as "
                 "file:///mnt/backup or s3://bucket/prod");
}

absl::StatusOr<server::RestoredMember> ArchiveRestore::Run(const std::string& url,
                                                           const server::RestoreRequest& request,
                                                           const std::string& chart_id) const {
  STELE_TRY_ASSIGN(const archive::Point point, ParseArchivePoint(to_));
  stelepb::BackupConfig config;
  config.set_url(url);
  STELE_TRY(access_.Fill(&config));
  STELE_TRY_ASSIGN(const archive::Inventory inventory, ReadInventory(config, /*is_local=*/true));
  const std::string record = std::string(archive::kLineageFolder) + "restored-" + chart_id;
  if (!chart_id.empty() && inventory.lineage.names.contains(record)) {
    return RestoredBeforeError(config.url() + "/" + record);
  }
  STELE_TRY_ASSIGN(archive::ArchiveChain line, ChooseLine(inventory, archive_id_));
  const archive::RestoreChoices choices = {
      point, is_drill_ ? config.url() : "",
      !is_drill_ && !makes_new_cas_ && request.members.size() == 1, wants_old_users_};
  storage::PosixFileSystem fs;
  server::LocalDisk disk(&fs);
  ReplayProgress progress;
  const absl::StatusOr<archive::RestoredPoint> restored =
      archive::RestoreArchive(inventory, &line, choices, &disk, request, progress.Options());
  progress.Clear();
  if (!restored.ok()) return restored.status();
  // A cluster that may not write there cannot become production either.
  if (!chart_id.empty()) inventory.location.storage->Put(record, "\n").IgnoreError();
  std::cerr << "Restored " << archive::Describe(restored->position) << ".\n";
  if (request.members.size() > 1) {
    std::cerr << "Restore the other members with: --archive-id " << restored->archive_id
              << " --to index:" << restored->position.index << (is_drill_ ? " --drill" : "")
              << (wants_old_users_ ? " --old-users" : "");
    if (!request.raises) std::cerr << " --bump-revision " << request.jump.by;
    std::cerr << (request.jump.compact ? " --mark-compacted\n" : "\n");
  }
  PrintUserChanges("stay in force; --old-users undoes them", restored->kept_changes);
  PrintUserChanges("are undone", restored->undone_changes);
  if (!restored->access_note.empty()) std::cerr << restored->access_note << "\n";
  if (!restored->backup_note.empty()) std::cerr << restored->backup_note << "\n";
  if (is_drill_) std::cerr << "This is a drill: the cluster writes nothing to the URL.\n";
  if (!is_drill_) {
    std::cerr << "The cluster uploads nothing until you declare it production with `stele backup "
                 "enable "
              << inventory.location.arguments << " --take-over`.\n";
  }
  if (restored->has_cas) {
    std::cerr << "The CAs are restored, so existing certificates work. Start this member, and "
                 "invite the others.\nIf the original cluster still runs, this copy can control "
                 "it; use --drill for a copy.\n";
  } else if (restored->had_managed_tls) {
    std::cerr << "The CAs are not restored"
              << (choices.wants_cas ? ", because the archive lacks them" : "")
              << (request.members.size() > 1 ? ", which takes a restore of a single member" : "")
              << ". `steled --init` makes new ones, and clients then need new certificates.\n";
  }
  return restored->member;
}

}  // namespace stele::cli
