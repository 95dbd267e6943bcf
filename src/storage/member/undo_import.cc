#include "src/storage/member/undo_import.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <vector>

#include "fmt/format.h"
#include "proto/command.pb.h"
#include "src/base/status_macros.h"
#include "src/storage/deep_message.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/etcd_barrier.h"
#include "src/storage/member/etcd_files.h"
#include "src/storage/member/import_record.h"
#include "src/storage/member/import_staging.h"
#include "src/storage/member/import_switch.h"
#include "src/storage/member/member_switch.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {
namespace {

// Members write the other entries by themselves, and etcd loses nothing without them.
bool ChangesData(const raft::Entry& entry) {
  using stelepb::Command;
  if (entry.type != raft::EntryType::kNormal) return true;
  if (entry.data.empty()) return false;
  Command command;
  if (!storage::ParseDeepMessage(entry.data.view(), storage::kCommandDepthMax, &command)) {
    return true;
  }
  return !command.has_member_attributes() && !command.has_state_check() && !command.has_compact() &&
         !command.has_alarm() && !command.auth().has_token_grant();
}

absl::Status CannotTell(const std::string& why) {
  return absl::FailedPreconditionError(fmt::format(
      "cannot tell whether the cluster has taken writes since the move: {}. If a majority of the "
      "members could undo it, there were none: then run this again with --discard-writes",
      why));
}

// The whole WAL counts, committed or not. So if this passes on a majority, no write was committed.
absl::Status CheckNothingWasWritten(storage::FileSystem* fs, const std::string& member) {
  const auto boot = ReadBootRecord(fs, member);
  if (!boot.ok()) return CannotTell(std::string(boot.status().message()));
  const stelepb::BootRecord record = boot->value_or(stelepb::BootRecord());
  const std::optional<stelepb::ImportOrigin> origin = ImportOfSalt(record.id_salt());
  if (!origin) return CannotTell("this member's data does not begin with the import");
  const auto log = storage::LogStore::Open(fs, member + "/wal", {});
  if (!log.ok()) return CannotTell(std::string(log.status().message()));
  raft::Index next{origin->last_index() + 1};
  if ((*log)->first_index() != next ||
      (*log)->end() < storage::LogEnd{record.log_segment(), record.log_offset()}) {
    return CannotTell("this member's WAL does not have all entries since then");
  }
  constexpr std::uint64_t kBatchBytes = std::uint64_t{4} << 20U;
  while (next <= (*log)->last_index()) {
    std::vector<raft::Entry> entries;
    (*log)->Entries(next, (*log)->last_index().Next(), kBatchBytes, &entries);
    if (entries.empty()) return CannotTell("this member's WAL cannot be read");
    for (const raft::Entry& entry : entries) {
      if (!ChangesData(entry)) continue;
      return absl::FailedPreconditionError(
          "keys, leases, users or members have changed since the move, and etcd's files lack those "
          "changes. To keep them, use `stele snapshot export` (docs/moving_from_etcd.md, \"Moving "
          "back\"). To drop them, run this again with --discard-writes");
    }
    next = entries.back().id.index.Next();
  }
  return absl::OkStatus();
}

class ImportUndo {
 public:
  ImportUndo(storage::FileSystem* fs, const std::string& dir)
      : fs_(fs), dir_(dir), member_(dir + "/member"), change_(fs, member_, kUndoSwitch) {}

  absl::StatusOr<std::string> Run(bool discard_writes) {
    absl::Status status = FinishImportSwitch(fs_, member_);
    if (!status.ok()) return status;
    kept_wal_ = ReadImportRecord(fs_, member_).value_or(stelepb::EtcdFingerprint()).kept_wal_dir();
    // etcd's files are in place after an import that did not finish, and after an earlier undo.
    const bool is_etcds = DataDir::HoldsEtcdData(fs_, dir_) && !DataDir::HoldsOwnData(fs_, dir_);
    const bool begins = !change_.IsUnfinished() && !is_etcds;
    if (begins) status = Begin(discard_writes);
    if (status.ok()) status = Finish();
    if (!status.ok()) return status;
    if (begins && !discard_writes) status = RemoveWithWal(fs_, change_.aside());
    if (!status.ok()) return status;
    return fs_->Exists(change_.aside()) ? change_.aside() : "";
  }

 private:
  absl::Status Begin(bool discard_writes) const {
    const std::string kept = MemberSwitch(fs_, member_, kImportSwitch).aside();
    if (!fs_->Exists(kept + "/snap/db")) {
      return absl::NotFoundError(
          fmt::format("has no files of etcd in {}. To give etcd this member's data, use `stele "
                      "snapshot export`",
                      kept));
    }
    if (!HasEntries(fs_, kept_wal_.empty() ? kept + "/wal" : kept_wal_.string())) {
      return absl::NotFoundError(fmt::format(
          "etcd's WAL is not in {}: mount the volume of --wal-dir, or put the files back",
          kept_wal_.empty() ? kept + "/wal" : kept_wal_.string()));
    }
    const auto wal_lock = LockLinkedWal(fs_, member_);
    if (absl::IsAborted(wal_lock.status())) return wal_lock.status();
    if (!discard_writes) STELE_TRY(CheckNothingWasWritten(fs_, member_));
    return change_.Begin(kept);
  }

  absl::Status Finish() const {
    absl::Status status;
    if (!kept_wal_.empty() && fs_->Exists(change_.staged())) {
      status = MoveEtcdWalFiles(fs_, kept_wal_, kept_wal_.parent_path());
    }
    if (status.ok()) status = change_.Finish();
    if (status.ok()) status = RemoveWithWal(fs_, ImportStaging::PathIn(dir_) + "/member");
    if (status.ok()) status = fs_->RemoveTree(member_ + "/reserve");
    if (status.ok()) status = RemoveEtcdBarriers(fs_, member_, kept_wal_.parent_path());
    if (status.ok()) status = fs_->RemoveTree(member_ + "/" + kImportRecordName);
    if (!kept_wal_.empty()) fs_->Remove(kept_wal_).IgnoreError();  // only if it is empty
    return status.ok() ? fs_->SyncDir(member_) : status;
  }

  storage::FileSystem* const fs_;
  const std::string dir_;
  const std::string member_;
  const MemberSwitch change_;
  std::filesystem::path kept_wal_;  // empty without --wal-dir
};

}  // namespace

absl::StatusOr<std::string> UndoImport(storage::FileSystem* fs, const std::string& dir,
                                       bool discard_writes) {
  const auto explain = [&dir](const absl::Status& status) {
    return absl::Status(status.code(),
                        fmt::format("data directory {}: {}", dir, std::string(status.message())));
  };
  if (DataDir::Resolve(fs, dir) != dir) {
    return explain(absl::FailedPreconditionError(
        "was imported by release 0.2.0: start this member once with the current steled, stop it, "
        "and run this again"));
  }
  if (!fs->Exists(dir + "/member")) return explain(absl::NotFoundError("has no member directory"));
  const auto locked = DataDir::OpenUnchecked(fs, dir);
  if (!locked.ok()) return locked.status();
  absl::StatusOr<std::string> kept = ImportUndo(fs, dir).Run(discard_writes);
  return kept.ok() ? kept : explain(kept.status());
}

}  // namespace stele::server
