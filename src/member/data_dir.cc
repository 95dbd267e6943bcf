#include "src/member/data_dir.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "fmt/format.h"
#include "src/member/set_aside.h"

namespace stele::server {
namespace {

absl::Status Explain(const std::string& path, const absl::Status& status) {
  return absl::Status(status.code(),
                      fmt::format("data directory {}: {}", path, std::string(status.message())));
}

absl::Status Unfit(const std::string& path, std::string_view why) {
  return absl::InvalidArgumentError(fmt::format("data directory {}: {}", path, why));
}

// Whose new files in `dir` are: storage on the network may give them to a user of its own choice.
std::optional<uid_t> OwnerOfNewFiles(const std::string& dir) {
  std::string path = dir + "/owner-XXXXXX";
  const int fd = mkostemp(path.data(), O_CLOEXEC);
  if (fd < 0) return std::nullopt;
  struct stat facts {};
  const bool known = fstat(fd, &facts) == 0;
  close(fd);
  unlink(path.c_str());
  return known ? std::optional(facts.st_uid) : std::nullopt;
}

// Root, by mistake, must not leave files that the service's own user cannot open.
absl::Status CheckOwner(const std::string& path) {
  struct stat facts {};
  if (stat(path.c_str(), &facts) != 0 || facts.st_uid == geteuid()) return absl::OkStatus();
  // A volume that was opened to a group, as Kubernetes does for an fsGroup, may change its user.
  const bool is_shared = geteuid() != 0 && (facts.st_mode & S_IWGRP) != 0 &&
                         (facts.st_mode & S_IWOTH) == 0 &&
                         faccessat(AT_FDCWD, path.c_str(), W_OK | X_OK, AT_EACCESS) == 0;
  if (is_shared || OwnerOfNewFiles(path) == facts.st_uid) return absl::OkStatus();
  return Unfit(path, fmt::format("belongs to user {}, not to {}, who runs this process",
                                 facts.st_uid, geteuid()));
}

bool HasEntries(storage::FileSystem* fs, const std::string& dir) {
  if (!fs->Exists(dir)) return false;
  const absl::StatusOr<std::vector<std::string>> names = fs->List(dir);
  return !names.ok() || !names->empty();
}

// Nothing below follows links.
std::string WithoutLink(const std::string& path) {
  std::error_code error;
  const std::filesystem::path target = std::filesystem::canonical(path, error);
  return !error && std::filesystem::is_symlink(path, error) ? target.string() : path;
}

}  // namespace

// With those above it, as etcd does. What is durable in a directory is lost with the directory's
// own name, so each name is made durable, too.
absl::Status MakeDirs(storage::FileSystem* fs, const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path();
  absl::Status status;
  if (!parent.empty() && !fs->Exists(parent)) status = MakeDirs(fs, parent);
  if (status.ok()) status = fs->CreateDir(path);
  if (!status.ok()) return status;
  status = fs->SyncDir(parent.empty() ? "." : parent);
  // Who may use a directory but not list it cannot sync it either, and a file system that is never
  // written has nothing to sync.
  const bool cannot = absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status);
  return cannot ? absl::OkStatus() : status;
}

// The directory itself may be root's, as the volumes of containers are, and root may be given
// anybody's: benchmarks want /var/lib/etcd to be etcd's where a container's root runs it.
absl::Status DataDir::CheckPath(const std::string& path) {
  const auto is_trusted = [](const struct stat& facts) {
    return facts.st_uid == 0 || facts.st_uid == geteuid();
  };
  struct stat facts {};
  int found = lstat(path.c_str(), &facts);
  if (found == 0 && S_ISLNK(facts.st_mode) && is_trusted(facts)) found = stat(path.c_str(), &facts);
  if (found != 0) return errno == ENOENT ? absl::OkStatus() : Unfit(path, std::strerror(errno));
  if (S_ISLNK(facts.st_mode)) return Unfit(path, "is a symbolic link of another user");
  if (!S_ISDIR(facts.st_mode)) return Unfit(path, "is not a directory");
  if (!is_trusted(facts) && geteuid() != 0) return CheckOwner(path);
  if (::faccessat(AT_FDCWD, path.c_str(), W_OK | X_OK, AT_EACCESS) != 0) return CheckOwner(path);
  return absl::OkStatus();
}

bool DataDir::IsBootstrapped(const std::string& path) {
  const std::filesystem::path member = std::filesystem::path(path) / "member";
  std::error_code ignored;
  return std::filesystem::exists(member / "boot", ignored) &&
         std::filesystem::exists(member / "store" / kStorePointerName, ignored);
}

// Provisioning scripts may create member/snap and member/wal before the first start.
bool DataDir::HoldsEtcdData(storage::FileSystem* fs, const std::string& path) {
  const std::string member = path + "/member";
  return HasEntries(fs, member + "/snap") ||
         (fs->Exists(member + "/snap") && HasEntries(fs, member + "/wal") &&
          !fs->Exists(member + "/boot"));
}

// Exists() is also true for a path that cannot be inspected, which is for CheckPath to report.
std::string DataDir::Resolve(storage::FileSystem* fs, const std::string& path) {
  const std::string inside = InsideEtcds(path);
  const bool is_imported =
      fs->Exists(inside + "/" + kImportRecordName) && fs->FileSize(inside).ok();
  return is_imported ? inside : path;
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::Open(storage::FileSystem* fs,
                                                       const std::string& given) {
  absl::Status status = CheckPath(given);
  const std::string path = WithoutLink(given);
  if (status.ok()) status = CheckOwner(path + "/member");
  if (!status.ok()) return status;
  std::unique_ptr<DataDir> data_dir(new DataDir(fs, path));
  if (!fs->Exists(path + "/member")) status = MakeDirs(fs, path);
  if (!status.ok()) return Explain(path, status);
  if (HoldsEtcdData(fs, path)) {
    return absl::FailedPreconditionError(fmt::format(
        "data directory {}: holds the data of an etcd server: stop etcd on all members, and start "
        "each with --import-etcd-data; with another --data-dir this member would begin empty",
        path));
  }
  status = data_dir->Lock();
  if (status.ok()) status = data_dir->FinishRenewal();
  if (status.ok() && data_dir->HasLog() && !HasEntries(fs, data_dir->wal()) &&
      !fs->Exists(data_dir->member() + "/boot")) {
    status = fs->RemoveTree(data_dir->wal());
  }
  if (status.ok()) status = fs->CreateDir(path + "/member");
  if (status.ok()) status = fs->SyncDir(path);
  if (!status.ok()) return Explain(path, status);
  return data_dir;
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::OpenEmpty(storage::FileSystem* fs,
                                                            const std::string& given) {
  absl::Status status = CheckPath(given);
  const std::string path = WithoutLink(given);
  if (status.ok() && geteuid() == 0) status = CheckOwner(path);
  if (!status.ok()) return status;
  std::unique_ptr<DataDir> data_dir(new DataDir(fs, path));
  if (fs->Exists(path)) {
    status = data_dir->CheckIsNew();  // before anything is put there
  } else {
    status = MakeDirs(fs, path);
  }
  if (status.ok()) status = data_dir->Lock();
  if (status.ok()) status = data_dir->CheckIsNew();
  if (status.ok() && fs->Exists(data_dir->restoring())) {
    status = fs->RemoveTree(data_dir->restoring());
  }
  if (!status.ok()) return Explain(path, status);
  return data_dir;
}

absl::Status DataDir::Lock() {
  absl::StatusOr<std::unique_ptr<storage::FileLock>> lock = fs_->Lock(path_ + "/LOCK");
  if (!lock.ok()) return lock.status();
  lock_ = *std::move(lock);
  return absl::OkStatus();
}

absl::Status DataDir::CheckIsNew() const {
  const absl::StatusOr<std::vector<std::string>> names = fs_->List(path_);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (name == "LOCK" || name == "restoring") continue;
    return absl::FailedPreconditionError(
        fmt::format("is not empty (it holds {}): restore into a new one", name));
  }
  return absl::OkStatus();
}

absl::Status DataDir::PutRestoredInPlace() {
  absl::Status status = fs_->SyncDir(restoring());
  if (status.ok()) status = fs_->Rename(restoring(), renewed());
  if (status.ok()) status = fs_->SyncDir(path_);
  return status.ok() ? FinishRenewal() : status;
}

// What a restore or --force-new-cluster left, as far as it came.
absl::Status DataDir::FinishRenewal() {
  absl::Status status;
  if (fs_->Exists(renewed())) {
    if (fs_->Exists(member())) status = SetAside(fs_, member(), former());
    if (status.ok()) status = fs_->Rename(renewed(), member());
    if (status.ok()) status = fs_->SyncDir(path_);
  }
  if (!status.ok() || !fs_->Exists(restoring())) return status;
  if (fs_->Exists(member())) return fs_->RemoveTree(restoring());
  return absl::FailedPreconditionError(
      "a restore into it was not finished: run `stele snapshot restore` again");
}

std::vector<std::string> DataDir::SetAsideDirs() const {
  std::vector<std::string> all;
  for (const std::string& kind : {damaged(), replaced(), former(), discarded()}) {
    const std::vector<std::string> dirs = ListSetAside(fs_, kind);
    all.insert(all.end(), dirs.begin(), dirs.end());
  }
  return all;
}

std::string DataDir::FreeDiscardPath() const { return FreePath(fs_, discarded()); }

bool DataDir::HasLog() const { return fs_->Exists(wal()); }

}  // namespace stele::server
