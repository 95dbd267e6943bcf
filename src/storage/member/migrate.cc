#include "src/storage/member/migrate.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/etcd_barrier.h"
#include "src/storage/member/etcd_files.h"
#include "src/storage/member/import_record.h"
#include "src/storage/member/import_staging.h"
#include "src/storage/member/import_switch.h"
#include "src/storage/member/member_switch.h"
#include "src/storage/member/set_aside.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/state_machine/history.h"

namespace stele::server {
namespace {

std::string RetiredDir(const std::string& dir) { return DataDir::NestedIn(dir) + ".moved"; }

// Copies links as links, and leaves out the reserve.
absl::Status CopyDurably(storage::FileSystem* fs, const std::string& from, const std::string& to) {
  std::error_code error;
  const std::filesystem::file_status kind = std::filesystem::symlink_status(from, error);
  if (!std::filesystem::is_directory(kind)) {
    std::filesystem::copy(from, to, std::filesystem::copy_options::copy_symlinks, error);
    if (error) return absl::InternalError(fmt::format("cannot copy {}: {}", from, error.message()));
    if (std::filesystem::is_symlink(kind)) return absl::OkStatus();
    const auto file = fs->OpenForWrite(to);
    return file.ok() ? (*file)->Sync() : file.status();
  }
  const absl::StatusOr<std::vector<std::string>> names = fs->List(from);
  absl::Status status = names.ok() ? fs->CreateDir(to) : names.status();
  for (const std::string& name : names.value_or(std::vector<std::string>())) {
    if (!status.ok() || name == "reserve") continue;
    status = CopyDurably(fs, fmt::format("{}/{}", from, name), fmt::format("{}/{}", to, name));
  }
  return status.ok() ? fs->SyncDir(to) : status;
}

class NestedImportMove {
 public:
  NestedImportMove(storage::FileSystem* fs, const std::string& dir, const std::string& wal_flag)
      : fs_(fs),
        dir_(dir),
        member_(dir + "/member"),
        nested_(DataDir::NestedIn(dir)),
        source_(nested_ + "/member"),
        wal_dir_(SeparateWalDir(wal_flag, dir)),
        etcd_(EtcdPaths::Of(dir, wal_flag)),
        change_(fs, member_, kImportSwitch) {}

  absl::StatusOr<std::string> Run(const std::function<void()>& before_copy) {
    if (DataDir::Resolve(fs_, dir_) == nested_) {
      // Refuses while release 0.2.0 runs, and finishes its --force-new-cluster.
      const auto nested = DataDir::Open(fs_, nested_);
      if (!nested.ok()) return nested.status();
      absl::StatusOr<std::string> obstacle =
          change_.IsUnfinished() ? CheckIsCopied() : BeginSwitch(before_copy);
      if (!obstacle.ok() || !obstacle->empty()) return obstacle;
      STELE_TRY(MoveDurably(fs_, nested_, RetiredDir(dir_)));
    }
    STELE_TRY(ClearRetired());
    return "";
  }

 private:
  absl::Status TwoCopies() const {
    return absl::FailedPreconditionError(fmt::format(
        "data directory {}: has data in both {} and {}: move away the one that this member should "
        "not use",
        dir_, member_, nested_));
  }

  // Every start rewrites the boot record, so this notices if release 0.2.0 has run since the crash.
  absl::StatusOr<std::string> CheckIsCopied() const {
    const absl::StatusOr<std::string> own = fs_->ReadAll(source_ + "/boot");
    if (absl::IsNotFound(own.status())) return "";
    if (!own.ok() || own != fs_->ReadAll(change_.staged() + "/boot")) return TwoCopies();
    return "";
  }

  absl::Status CheckEtcdHasNotRun(const absl::StatusOr<stelepb::EtcdFingerprint>& then) {
    if (!fs_->Exists(etcd_.database) || IsUnusedEtcdDatabase(fs_, etcd_.database)) {
      return absl::OkStatus();
    }
    STELE_TRY_ASSIGN(etcd_lock_, LockEtcdDir(fs_, etcd_));
    if (then.ok() && !HasEtcdRunSince(fs_, etcd_, *then)) return absl::OkStatus();
    return absl::AlreadyExistsError(
        then.ok() ? "etcd has run on it since the import, so each side may have writes that the "
                    "other lacks"
                  : fmt::format("{}, so it is not known whether etcd has run since the import",
                                std::string(then.status().message())));
  }

  absl::StatusOr<std::string> BeginSwitch(const std::function<void()>& before_copy) {
    if (DataDir::HoldsOwnData(fs_, dir_)) return TwoCopies();
    const absl::StatusOr<stelepb::EtcdFingerprint> record = ReadImportRecord(fs_, nested_);
    STELE_TRY(CheckEtcdHasNotRun(record));
    STELE_TRY(PinWalLink(fs_, source_, wal_dir_));
    STELE_TRY(LockLinkedWal(fs_, source_).status());
    std::string staged = source_;
    if (const absl::Status fit = Stage(before_copy, &staged); !fit.ok()) {
      if (fs_->Exists(member_)) BarEtcdFromMember(fs_, member_).IgnoreError();
      return std::string(fit.message());
    }
    STELE_TRY(BeginImportSwitch(fs_, member_, staged, wal_dir_,
                                record.value_or(stelepb::EtcdFingerprint())));
    return "";
  }

  // Leaves the nested directory as it is.
  absl::Status Stage(const std::function<void()>& before_copy, std::string* staged) const {
    for (const std::string& dir : {nested_, source_}) {
      if (!IsStoredApart(dir)) continue;
      return absl::FailedPreconditionError(fmt::format(
          "{} is a mount point or a link, and the data must not leave that volume: stop this "
          "member, move {} away, and name {} with --data-dir",
          dir, member_, nested_));
    }
    absl::Status status = CheckEtcdFilesCanMove(member_);
    if (status.ok()) status = MakeDirs(fs_, member_);
    if (!status.ok() || !IsStoredApart(member_)) return status;
    before_copy();
    *staged = ImportStaging::PathIn(dir_);
    status = fs_->RemoveTree(*staged);
    if (status.ok()) status = CopyDurably(fs_, source_, *staged);
    if (status.ok()) return status;
    fs_->RemoveTree(*staged).IgnoreError();
    return absl::ResourceExhaustedError(
        fmt::format("{}: free space on the volume of {}, where snap and wal are etcd's old files",
                    std::string(status.message()), member_));
  }

  // Its `member` is empty or was copied. The rest is set-aside data and self-signed certificates.
  absl::Status ClearRetired() const {
    const std::string retired = RetiredDir(dir_);
    STELE_TRY_ASSIGN(const std::vector<std::string> names, fs_->List(retired));
    for (const std::string& name : names) {
      const std::string path = fmt::format("{}/{}", retired, name);
      const bool is_obsolete = name == "member" || name == "LOCK" || name == kImportRecordName;
      STELE_TRY(is_obsolete ? fs_->RemoveTree(path)
                            : SetAside(fs_, path, fmt::format("{}/{}", dir_, name)));
    }
    STELE_TRY(fs_->Remove(retired));
    return fs_->SyncDir(dir_);
  }

  storage::FileSystem* const fs_;
  const std::string dir_;
  const std::string member_;
  const std::string nested_;
  const std::string source_;
  const std::string wal_dir_;
  const EtcdPaths etcd_;
  const MemberSwitch change_;
  std::unique_ptr<storage::FileLock> etcd_lock_;
};

}  // namespace

bool HasNestedImport(storage::FileSystem* fs, const std::string& dir) {
  return DataDir::Resolve(fs, dir) != dir || fs->List(RetiredDir(dir)).ok();
}

absl::StatusOr<std::string> MoveNestedImport(storage::FileSystem* fs, const std::string& dir,
                                             const std::string& wal_flag,
                                             const std::function<void()>& before_copy) {
  return NestedImportMove(fs, dir, wal_flag).Run(before_copy);
}

raft::Index KnownCommitted(const storage::LogStore& log, const stelepb::BootRecord& boot) {
  const raft::Index commit = log.hard_state().commit;
  const raft::Index noted{boot.applied_index()};
  // Release 0.1.0 records no history, and applies only what it has synced.
  if (boot.history().index() != noted.value) return std::max(commit, noted);
  raft::EntryId entry{std::min(noted, log.last_index()), {}};
  while (entry.index > commit && log.TermAt(entry.index, &entry.term) == raft::LogReadStatus::kOk &&
         !storage::Includes(boot.history(), entry)) {
    entry.index = entry.index.Previous();
  }
  return std::max(commit, entry.index);
}

std::uint64_t AdmittedEpoch(const stelepb::BootRecord& boot, std::uint64_t stored_epoch) {
  return std::max(boot.epoch() - boot.unadmitted_starts(), stored_epoch);
}

}  // namespace stele::server
