#include "src/storage/member/member_switch.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/member/set_aside.h"

namespace stele::server {

bool IsMountPoint(const std::string& path) {
  struct statx own {};
  struct statx parent {};
  if (statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &own) != 0 ||
      !S_ISDIR(own.stx_mode) ||
      statx(AT_FDCWD, (path + "/..").c_str(), 0, STATX_TYPE, &parent) != 0) {
    return false;
  }
  // The attribute needs Linux 5.8, and only it shows a bind mount from the same file system.
  return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
         own.stx_dev_major != parent.stx_dev_major || own.stx_dev_minor != parent.stx_dev_minor;
}

bool IsStoredApart(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_symlink(path, ignored) || IsMountPoint(path);
}

absl::Status MoveDurably(storage::FileSystem* fs, const std::string& from, const std::string& to) {
  const std::string source_dir = std::filesystem::path(from).parent_path();
  const std::string target_dir = std::filesystem::path(to).parent_path();
  absl::Status status = fs->Rename(from, to);
  if (status.ok()) status = fs->SyncDir(target_dir);
  return status.ok() && source_dir != target_dir ? fs->SyncDir(source_dir) : status;
}

MemberSwitch::MemberSwitch(storage::FileSystem* fs, std::string member_dir, SwitchNames names)
    : fs_(fs),
      member_(std::move(member_dir)),
      staged_(member_ + "/" + names.staged),
      placing_(staged_ + ".placing"),
      aside_(member_ + "/" + names.aside) {}

bool MemberSwitch::IsUnfinished() const {
  // Exists() is also true for a path that cannot be inspected.
  return (fs_->Exists(staged_) || fs_->Exists(placing_)) &&
         !absl::IsPermissionDenied(fs_->List(member_).status());
}

absl::Status MemberSwitch::Begin(const std::string& dir) const {
  absl::Status status = fs_->SyncDir(dir);
  if (status.ok() && fs_->Exists(aside_)) status = MoveDurably(fs_, aside_, FreePath(fs_, aside_));
  return status.ok() ? MoveDurably(fs_, dir, staged_) : status;
}

absl::Status MemberSwitch::Finish() const {
  if (!IsUnfinished()) return absl::OkStatus();
  // A process that was killed may have left its last rename unsynced.
  absl::Status status = fs_->SyncDir(member_);
  if (status.ok() && fs_->Exists(staged_)) status = MoveOldDataAside();
  return status.ok() ? PlaceNewData() : status;
}

absl::Status MemberSwitch::MoveOldDataAside() const {
  for (const char* name : kMemberDataNames) STELE_TRY(MoveAside(name));
  // A crash during a write of the boot record leaves this file, which is never read.
  if (const std::string draft = member_ + "/boot.new"; fs_->Exists(draft)) {
    STELE_TRY(fs_->Remove(draft));
  }
  return MoveDurably(fs_, staged_, placing_);
}

absl::Status MemberSwitch::PlaceNewData() const {
  STELE_TRY_ASSIGN(const std::vector<std::string> names, fs_->List(placing_));
  for (const std::string& name : names) {
    // An etcd that was started since a crash may have created this name again.
    STELE_TRY(MoveAside(name));
    STELE_TRY(MoveDurably(fs_, fmt::format("{}/{}", placing_, name),
                          fmt::format("{}/{}", member_, name)));
  }
  STELE_TRY(fs_->Remove(placing_));
  return fs_->SyncDir(member_);
}

absl::Status MemberSwitch::MoveAside(std::string_view name) const {
  const std::string path = fmt::format("{}/{}", member_, name);
  if (!fs_->Exists(path)) return absl::OkStatus();
  STELE_TRY(fs_->CreateDir(aside_));
  STELE_TRY(fs_->SyncDir(member_));
  return MoveDurably(fs_, path, FreePath(fs_, fmt::format("{}/{}", aside_, name)));
}

}  // namespace stele::server
