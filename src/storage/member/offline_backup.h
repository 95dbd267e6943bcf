// Makes an ordinary backup of data that no running member uses (docs/backup.md).
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/storage/backup/backup_source.h"
#include "src/storage/file_system.h"

namespace stele::server {

struct OfflineBackup {
  std::unique_ptr<storage::BackupSource> source;
  // Entries at the end of the WAL that the member did not know to be committed. They are included,
  // because their writes may have been acknowledged.
  std::uint64_t unconfirmed_entries = 0;
};

// `dir` is the data directory of a stopped member, a directory that was set aside, or the store/
// of either, which leaves out the WAL. Its data is only read. `work_dir` is an empty directory,
// which the caller removes after the source. kAborted: the member is running.
absl::StatusOr<OfflineBackup> OpenOfflineBackup(storage::FileSystem* fs, const std::string& dir,
                                                const std::string& work_dir);

}  // namespace stele::server
