#include "src/server/start/used_directory.h"

#include <filesystem>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/offline_backup.h"
#include "src/storage/member/set_aside.h"

namespace stele::server {

stelepb::BootRecord BootRecordIn(const std::string& data_dir) {
  storage::PosixFileSystem fs;
  return ReadBootRecord(&fs, data_dir + "/member")
      .value_or(std::nullopt)
      .value_or(stelepb::BootRecord());
}

bool LacksMemberData(const std::string& data_dir) {
  storage::PosixFileSystem fs;
  return LacksMemberData(&fs, data_dir);
}

std::string DataBeside(const std::string& data_dir) {
  std::error_code error;
  // The slash makes the result the same whether or not the flag ends with one.
  const std::filesystem::path own =
      std::filesystem::absolute(data_dir + "/", error).lexically_normal().parent_path();
  const std::string own_name = own.filename();
  storage::PosixFileSystem fs;
  for (const std::string& name : fs.List(own.parent_path()).value_or(std::vector<std::string>())) {
    const bool extends =
        name.starts_with(own_name) && name.find_first_of(".-_", own_name.size()) == own_name.size();
    std::string path = own.parent_path() / name;
    if (extends && !LacksMemberData(path)) return path;
  }
  return "";
}

absl::Status UsedDirectory::Lock() {
  locked_.reset();
  STELE_TRY_ASSIGN(locked_, DataDir::Open(&fs_, path_));
  return absl::OkStatus();
}

absl::StatusOr<bool> UsedDirectory::HasData() {
  if (LacksMemberData(path_)) return false;
  if (BootRecordIn(path_).members_size() != 1) return true;
  if (has_data_) return *has_data_;
  // Keys may be only in the WAL, which an offline backup replays. It takes the lock itself.
  const std::string work = path_ + "/inspecting";
  if (fs_.Exists(work)) fs_.RemoveTree(work).IgnoreError();
  STELE_TRY(fs_.CreateDir(work));
  locked_.reset();
  bool has_data = true;
  if (const auto backup = OpenOfflineBackup(&fs_, path_, work); backup.ok()) {
    has_data = backup->source->header().revision() > 1;
  }
  fs_.RemoveTree(work).IgnoreError();
  STELE_TRY(Lock());
  has_data_ = has_data;
  return has_data;
}

absl::Status UsedDirectory::SetAsideAsUnused() {
  std::error_code error;
  if (locked_->is_member_apart() || std::filesystem::is_symlink(locked_->wal(), error)) {
    return absl::FailedPreconditionError(fmt::format(
        "{} has the empty store of another cluster, partly on another volume. Move it away, with "
        "the contents of --wal-dir; the token is still unused",
        path_));
  }
  // The CAs go first, so that a crash leaves a directory that is set aside again.
  STELE_TRY(SetAside(&fs_, PkiDirectory(path_), PkiDirectory(locked_->member())));
  STELE_TRY(SetAside(&fs_, locked_->member(), path_ + "/unused"));
  spdlog::warn("--join: moved this host's own cluster, which never had a key, to {}/unused", path_);
  return Lock();
}

}  // namespace stele::server
