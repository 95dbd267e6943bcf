#include "src/stele/offline/restore_archive.h"

#include <iostream>

#include "src/command/exit_status.h"
#include "src/storage/posix_file_system.h"

namespace stele::cli {

void ArchiveRestore::Register(FlagSet& flags) {
  flags.Add("to", &to_, "For an archive: `latest`, a revision, a time, or `index:N`");
  flags.Add("archive-id", &archive_id_, "Which archive, if several clusters use the URL");
  access_.Register(flags);
}

absl::Status ArchiveRestore::CheckUnused() const {
  if (to_ == "latest" && archive_id_.empty() && access_.key_file.empty()) return absl::OkStatus();
  return Failure(kExitBadArguments,
                 "--to, --archive-id and --key-file need the URL of an archive, such as "
                 "file:///mnt/backup or s3://bucket/prod");
}

absl::StatusOr<server::RestoredMember> ArchiveRestore::Run(const std::string& url,
                                                           const server::RestoreRequest& request,
                                                           bool bumps) const {
  const absl::StatusOr<archive::Point> point = ParseArchivePoint(to_);
  if (!point.ok()) return point.status();
  stelepb::BackupConfig config;
  config.set_url(url);
  if (absl::Status valid = access_.Fill(&config); !valid.ok()) return valid;
  const absl::StatusOr<archive::ChosenArchive> from = OpenArchive(config, archive_id_);
  if (!from.ok()) return from.status();
  storage::PosixFileSystem fs;
  server::LocalDisk disk(&fs);
  ReplayProgress progress;
  const absl::StatusOr<archive::RestoredPoint> restored =
      archive::RestoreArchive(*from, *point, &disk, request, bumps, progress.Options());
  progress.Clear();
  if (!restored.ok()) return restored.status();
  std::cerr << "Restored " << archive::Describe(restored->position) << ".\n";
  if (restored->new_revision != restored->position.revision) {
    std::cerr << "The revision is now " << restored->new_revision
              << " and earlier ones are compacted, so that clients reload.\n";
  }
  if (request.members.size() > 1) {
    std::cerr << "Restore the other members with: --archive-id " << from->archive.id()
              << " --to index:" << restored->position.index << "\n";
  }
  return restored->member;
}

}  // namespace stele::cli
