#include "src/storage/member/data_dir.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "fmt/format.h"
#include "src/base/descriptor.h"
#include "src/storage/member/etcd_barrier.h"
#include "src/storage/member/etcd_files.h"
#include "src/storage/member/import_switch.h"
#include "src/storage/member/member_switch.h"
#include "src/storage/member/set_aside.h"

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
  const Descriptor file(mkostemp(path.data(), O_CLOEXEC));
  if (!file) return std::nullopt;
  struct stat facts {};
  const bool known = fstat(file.get(), &facts) == 0;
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

// After an import, member/ itself may still belong to etcd's user.
absl::Status CheckMemberOwner(const std::string& member) {
  struct stat barrier {};
  const bool is_ours = stat((member + "/" + kMemberBarrierName).c_str(), &barrier) == 0 &&
                       S_ISDIR(barrier.st_mode) && barrier.st_uid == geteuid();
  return is_ours ? absl::OkStatus() : CheckOwner(member);
}

// etcd 3.4 and 3.5 create their database before they notice that they cannot start.
bool HasOnlyUnusedDatabase(storage::FileSystem* fs, const std::string& snap) {
  return fs->Exists(snap + "/db") &&
         fs->List(snap).value_or(std::vector<std::string>()).size() == 1 &&
         IsUnusedEtcdDatabase(fs, snap + "/db");
}

// Nothing below follows links.
std::string WithoutLink(const std::string& path) {
  std::error_code error;
  const std::filesystem::path target = std::filesystem::canonical(path, error);
  return !error && std::filesystem::is_symlink(path, error) ? target.string() : path;
}

// What a start that never got any data puts into member/.
bool IsLeftByWaiting(const std::string& name) {
  return name == "reserve" || name.starts_with("refused-");
}

}  // namespace

bool HasEntries(storage::FileSystem* fs, const std::string& dir) {
  if (!fs->Exists(dir)) return false;
  const absl::StatusOr<std::vector<std::string>> names = fs->List(dir);
  return !names.ok() || !names->empty();
}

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

bool DataDir::HoldsOwnData(storage::FileSystem* fs, const std::string& path) {
  return fs->Exists(path + "/member/boot") || fs->Exists(path + "/member/store");
}

// Provisioning scripts may create member/snap and member/wal before the first start.
bool DataDir::HoldsEtcdData(storage::FileSystem* fs, const std::string& path) {
  const EtcdPaths etcd = EtcdPaths::Of(path, "");
  if (HoldsOwnData(fs, path)) {
    return HasEntries(fs, etcd.snap) && !HasOnlyUnusedDatabase(fs, etcd.snap);
  }
  return HasEntries(fs, etcd.snap) || HasEtcdWal(fs, etcd.wal);
}

bool DataDir::IsSwitching(storage::FileSystem* fs, const std::string& path) {
  return std::ranges::any_of(std::array{kImportSwitch, kUndoSwitch, kRenewalSwitch},
                             [&](const SwitchNames& names) {
                               return MemberSwitch(fs, path + "/member", names).IsUnfinished();
                             });
}

// Exists() is also true for a path that cannot be inspected, which is for CheckPath to report.
std::string DataDir::Resolve(storage::FileSystem* fs, const std::string& path) {
  const std::string inside = NestedIn(path);
  const bool is_imported = fs->Exists(inside + "/" + kImportRecordName) &&
                           !absl::IsPermissionDenied(fs->FileSize(inside).status());
  return is_imported ? inside : path;
}

DataDir::DataDir(storage::FileSystem* fs, std::string path)
    : fs_(fs), path_(std::move(path)), is_member_apart_(IsStoredApart(member())) {}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::Open(storage::FileSystem* fs,
                                                       const std::string& given) {
  absl::Status status = CheckPath(given);
  const std::string path = WithoutLink(given);
  if (status.ok()) status = CheckMemberOwner(path + "/member");
  if (!status.ok()) return status;
  std::unique_ptr<DataDir> data_dir(new DataDir(fs, path));
  if (!fs->Exists(path + "/member")) status = MakeDirs(fs, path);
  // Before the lock, which would leave a file in etcd's directory.
  if (status.ok() && !IsSwitching(fs, path)) status = data_dir->CheckIsNotEtcds();
  if (status.ok()) status = data_dir->Lock();
  if (status.ok()) status = data_dir->FinishSwitch();
  if (status.ok()) status = data_dir->FinishRenewal();
  if (status.ok()) status = data_dir->CheckIsNotEtcds();
  if (const std::string snap = path + "/member/snap";
      status.ok() && HasOnlyUnusedDatabase(fs, snap)) {
    status = fs->Remove(snap + "/db");  // a backup job might take it for the data
  }
  if (status.ok() && data_dir->HasLog() && !HasEntries(fs, data_dir->wal()) &&
      !fs->Exists(data_dir->member() + "/boot")) {
    status = fs->RemoveTree(data_dir->wal());
  }
  if (status.ok()) status = fs->CreateDir(path + "/member");
  if (status.ok()) status = fs->SyncDir(path);
  if (!status.ok()) return Explain(path, status);
  return data_dir;
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::OpenUnchecked(storage::FileSystem* fs,
                                                                const std::string& given) {
  absl::Status fit = CheckPath(given);
  if (const std::string own = Resolve(fs, given); fit.ok() && HoldsOwnData(fs, own)) {
    fit = CheckMemberOwner(own + "/member");
  }
  if (!fit.ok()) return fit;
  std::unique_ptr<DataDir> data_dir(new DataDir(fs, WithoutLink(given)));
  if (absl::Status locked = data_dir->Lock(); !locked.ok()) return Explain(given, locked);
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
  for (const std::string& name :
       fs->List(data_dir->member()).value_or(std::vector<std::string>())) {
    if (status.ok() && IsLeftByWaiting(name)) status = fs->Remove(data_dir->member() + "/" + name);
  }
  // Remove fails for a directory that is not empty.
  if (status.ok() && fs->Exists(data_dir->member())) status = fs->Remove(data_dir->member());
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
  if (!is_member_apart_) return absl::OkStatus();
  // Two containers may share only this volume.
  auto second = fs_->Lock(member() + "/LOCK");
  if (!second.ok()) return second.status();
  member_lock_ = *std::move(second);
  return absl::OkStatus();
}

absl::Status DataDir::CheckIsNotEtcds() {
  if (!HoldsEtcdData(fs_, path_)) return absl::OkStatus();
  if (!HoldsOwnData(fs_, path_)) {
    return absl::FailedPreconditionError(
        "holds the data of an etcd server: stop etcd on all members, and start each with "
        "--import-etcd-data; with another --data-dir this member would begin empty");
  }
  if (const auto listed = fs_->List(member()); !listed.ok()) return listed.status();
  return absl::FailedPreconditionError(fmt::format(
      "holds the data of an etcd server beside Stele's: etcd has run on it, or its files were "
      "copied here. To "
      "keep Stele's data, move {0}/snap away. To import etcd's, move {0}/boot and {0}/store away",
      member()));
}

absl::Status DataDir::FinishSwitch() {
  if (MemberSwitch(fs_, member(), kUndoSwitch).IsUnfinished()) {
    return absl::FailedPreconditionError("`stele migrate undo` was interrupted: run it again");
  }
  const absl::Status status = FinishImportSwitch(fs_, member());
  return status.ok() ? MemberSwitch(fs_, member(), kRenewalSwitch).Finish() : status;
}

absl::Status DataDir::CheckIsNew() const {
  const absl::StatusOr<std::vector<std::string>> names = fs_->List(path_);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (name == "LOCK" || name == "restoring") continue;
    // A member that has only waited for a token leaves these.
    if (name == "fixtures") continue;
    if (name == "member" && !is_member_apart_) {
      const auto entries = fs_->List(member());
      if (entries.ok() && std::ranges::all_of(*entries, IsLeftByWaiting)) continue;
    }
    return absl::FailedPreconditionError(
        fmt::format("is not empty (it holds {}): move it away, or restore into a new one", name));
  }
  return absl::OkStatus();
}

absl::Status DataDir::PutRestoredInPlace() {
  if (is_member_apart_) {
    const MemberSwitch change(fs_, member(), kRenewalSwitch);
    const absl::Status begun = change.Begin(restoring());
    return begun.ok() ? change.Finish() : begun;
  }
  absl::Status status = BarEtcdFromMember(fs_, restoring());
  if (status.ok()) status = fs_->SyncDir(restoring());
  if (status.ok()) status = fs_->Rename(restoring(), renewed());
  if (status.ok()) status = fs_->SyncDir(path_);
  return status.ok() ? FinishRenewal() : status;
}

// What a restore or --force-new-cluster left, as far as it came.
absl::Status DataDir::FinishRenewal() {
  absl::Status status;
  if (fs_->Exists(renewed())) {
    if (fs_->Exists(member())) status = SetAside(fs_, member(), path_ + "/former");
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
  for (const std::string& kind :
       {damaged(), replaced(), path_ + "/former", path_ + "/discarded", member() + "/former",
        member() + "/discarded", member() + "/" + kUndoSwitch.aside}) {
    const std::vector<std::string> dirs = ListSetAside(fs_, kind);
    all.insert(all.end(), dirs.begin(), dirs.end());
  }
  return all;
}

std::string DataDir::FreeDiscardPath() const { return FreePath(fs_, discarded()); }

bool DataDir::KeepsEtcdFiles() const { return fs_->Exists(member() + "/" + kImportSwitch.aside); }

bool DataDir::HasLog() const { return fs_->Exists(wal()); }

}  // namespace stele::server
