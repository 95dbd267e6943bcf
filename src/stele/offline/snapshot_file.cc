#include "src/stele/offline/snapshot_file.h"

#include <filesystem>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/storage/posix_file_system.h"

namespace stele::cli {
namespace {

absl::Status PutInPlace(storage::FileSystem* fs, const std::string& part, const std::string& path) {
  STELE_TRY(fs->Rename(part, path));
  const std::string dir = std::filesystem::path(path).parent_path();
  return fs->SyncDir(dir.empty() ? "." : dir);
}

}  // namespace

absl::Status WriteSnapshotFile(
    const std::string& path,
    absl::FunctionRef<absl::Status(storage::FileSystem* fs, const std::string& part)> write) {
  storage::PosixFileSystem fs;
  // The file takes the place of what has its name, which must not be a device or a pipe.
  std::error_code unknown;
  const std::filesystem::file_status target = std::filesystem::status(path, unknown);
  if (std::filesystem::exists(target) && !std::filesystem::is_regular_file(target)) {
    return Failure(kExitBadArguments,
                   absl::StrCat(path, " is not a regular file: choose another path"));
  }
  const std::string part = path + ".part";
  // Two at a time would write into each other's file, and one would give the other's its name.
  const std::string lock_path = part + ".lock";
  const auto lock = fs.Lock(lock_path);
  if (absl::IsAborted(lock.status())) {
    return Failure(kExitError, absl::StrCat("another snapshot is being saved to ", path));
  }
  if (!lock.ok()) return lock.status();
  const absl::Cleanup unlock = [&] { fs.Remove(lock_path).IgnoreError(); };
  absl::Status status = write(&fs, part);
  if (status.ok()) status = PutInPlace(&fs, part, path);
  if (!status.ok() && fs.Exists(part)) fs.Remove(part).IgnoreError();
  return status;
}

}  // namespace stele::cli
