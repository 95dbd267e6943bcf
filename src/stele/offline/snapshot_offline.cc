#include "src/stele/offline/snapshot_offline.h"

#include <cstddef>
#include <cstdint>
#include <cstdio>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/command/progress.h"
#include "src/stele/offline/snapshot_file.h"
#include "src/storage/backup/backup_state.h"
#include "src/storage/member/offline_backup.h"
#include "src/storage/synced_file.h"

namespace stele::cli {
namespace {

constexpr std::size_t kPieceBytes = std::size_t{1} << 20U;

absl::Status WriteBackup(storage::FileSystem* fs, storage::BackupSource* source,
                         const std::string& path) {
  STELE_TRY_ASSIGN(const auto file, storage::SyncedFile::Create(fs, path));
  Progress progress("saving snapshot", static_cast<std::int64_t>(source->content_bytes()),
                    Progress::Unit::kBytes);
  while (file->size() < source->content_bytes()) {
    STELE_TRY_ASSIGN(const std::string piece, source->Read(kPieceBytes));
    STELE_TRY(file->Append(piece));
    progress.Advance(static_cast<std::int64_t>(piece.size()));
  }
  STELE_TRY(file->Append(source->Hash()));
  return file->Finish();
}

// Data is often set aside because it is damaged, and copying a table file does not check it.
absl::Status CheckBackup(storage::FileSystem* fs, const std::string& path, std::uint64_t bytes) {
  Progress progress("checking snapshot", static_cast<std::int64_t>(bytes), Progress::Unit::kBytes);
  const auto moved = [&](std::uint64_t done) { progress.Advance(static_cast<std::int64_t>(done)); };
  return storage::ReadBackupState(fs, path, moved).status();
}

absl::Status SavePart(storage::FileSystem* fs, const std::string& data_dir,
                      const std::string& part) {
  // Only a save to the same file, which the caller's lock excludes, uses this name.
  const std::string work_dir = part + ".work";
  STELE_TRY(fs->RemoveTree(work_dir));
  STELE_TRY(fs->CreateDir(work_dir));
  const absl::Cleanup remove_work = [&] { fs->RemoveTree(work_dir).IgnoreError(); };
  STELE_TRY_ASSIGN(const server::OfflineBackup backup,
                   server::OpenOfflineBackup(fs, data_dir, work_dir));
  STELE_TRY(WriteBackup(fs, backup.source.get(), part));
  STELE_TRY(CheckBackup(fs, part, backup.source->content_bytes()));
  std::string note =
      absl::StrCat("The snapshot is at revision ", backup.source->header().revision());
  if (backup.unconfirmed_entries > 0) {
    absl::StrAppend(
        &note, " and includes WAL entries not known to be committed: ", backup.unconfirmed_entries);
  }
  std::fprintf(stderr, "%s\n", note.c_str());
  return absl::OkStatus();
}

}  // namespace

absl::Status SaveDataDir(const std::string& data_dir, const std::string& path) {
  return WriteSnapshotFile(path, [&](storage::FileSystem* fs, const std::string& part) {
    const absl::Status status = SavePart(fs, data_dir, part);
    if (status.ok()) return absl::OkStatus();
    return Failure(kExitError, absl::StrCat("cannot save ", data_dir, ": ", status.message()));
  });
}

}  // namespace stele::cli
