#include "src/storage/member/import_switch.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>
#include <vector>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/etcd_barrier.h"
#include "src/storage/member/import_record.h"
#include "src/storage/member/member_switch.h"
#include "src/storage/member/set_aside.h"

namespace stele::server {
namespace {

bool IsEtcdWalFile(const std::string& name) {
  return name != kWalBarrierName &&
         (name.ends_with(".wal") || name.ends_with(".tmp") || name.ends_with(".wal.broken"));
}

// The directory exists before the switch begins, so that an unmounted volume is noticed later.
absl::Status PrepareKeptWalDir(storage::FileSystem* fs, const std::string& wal_dir,
                               stelepb::EtcdFingerprint* record) {
  std::string kept = wal_dir + "/" + kImportSwitch.aside;
  if (HasEntries(fs, kept)) kept = FreePath(fs, kept);
  record->set_kept_wal_dir(kept);
  STELE_TRY(MakeDirs(fs, kept));
  return BarEtcdFromWalDir(fs, wal_dir);
}

}  // namespace

absl::Status CheckEtcdFilesCanMove(const std::string& member_dir) {
  for (const char* name : {"", "/snap", "/wal"}) {
    const std::string dir = member_dir + name;
    std::error_code ignored;
    const bool is_member = dir == member_dir;
    if (!std::filesystem::is_directory(dir, ignored)) continue;
    if (!is_member && std::filesystem::is_symlink(dir, ignored)) continue;
    if (!is_member && IsMountPoint(dir)) {
      return absl::PermissionDeniedError(fmt::format(
          "{} is a mount point, so it cannot be moved: mount the volume at member, or elsewhere "
          "and name it with --wal-dir",
          dir));
    }
    // Moving a directory to another parent needs write permission on the directory itself.
    if (faccessat(AT_FDCWD, dir.c_str(), W_OK | X_OK, AT_EACCESS) != 0) {
      return absl::PermissionDeniedError(
          fmt::format("user {} cannot write to {}: run Stele as its owner, or change the owner",
                      geteuid(), dir));
    }
  }
  return absl::OkStatus();
}

absl::Status BeginImportSwitch(storage::FileSystem* fs, const std::string& member_dir,
                               const std::string& dir, const std::string& wal_dir,
                               stelepb::EtcdFingerprint record) {
  absl::Status status =
      wal_dir.empty() ? absl::OkStatus() : PrepareKeptWalDir(fs, wal_dir, &record);
  if (status.ok()) status = WriteImportRecord(fs, dir, record);
  // First, or after a crash etcd could take writes that the finished switch would hide.
  if (status.ok()) status = BarEtcdFromMember(fs, member_dir);
  return status.ok() ? MemberSwitch(fs, member_dir, kImportSwitch).Begin(dir) : status;
}

absl::Status FinishImportSwitch(storage::FileSystem* fs, const std::string& member_dir) {
  const MemberSwitch change(fs, member_dir, kImportSwitch);
  if (!change.IsUnfinished()) return absl::OkStatus();
  if (fs->Exists(change.staged())) {
    STELE_TRY_ASSIGN(const stelepb::EtcdFingerprint record, ReadImportRecord(fs, change.staged()));
    const std::filesystem::path kept = record.kept_wal_dir();
    if (!kept.empty()) STELE_TRY(MoveEtcdWalFiles(fs, kept.parent_path(), kept));
  }
  return change.Finish();
}

absl::Status MoveEtcdWalFiles(storage::FileSystem* fs, const std::string& from,
                              const std::string& to) {
  for (const std::string& dir : {from, to}) {
    if (fs->Exists(dir)) continue;
    return absl::FailedPreconditionError(
        fmt::format("{} is missing: mount the volume of --wal-dir", dir));
  }
  STELE_TRY_ASSIGN(const std::vector<std::string> names, fs->List(from));
  for (const std::string& name : names) {
    if (!IsEtcdWalFile(name)) continue;
    STELE_TRY(
        fs->Rename(fmt::format("{}/{}", from, name), FreePath(fs, fmt::format("{}/{}", to, name))));
  }
  STELE_TRY(fs->SyncDir(to));
  return fs->SyncDir(from);
}

}  // namespace stele::server
