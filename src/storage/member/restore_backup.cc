#include "src/storage/member/restore_backup.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/storage/backup/backup_file.h"
#include "src/storage/engine/rocks_options.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/etcd/import_etcd.h"
#include "src/storage/etcd/snapshot_hash.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/data_origin.h"
#include "src/storage/member/new_member.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/sha256.h"
#include "src/storage/synced_file.h"

namespace stele::server {
namespace {

// Puts the files of a backup into a directory, each durable.
class Unpacker final : public storage::BackupSink {
 public:
  Unpacker(storage::FileSystem* fs, std::string dir) : fs_(fs), dir_(std::move(dir)) {}

  absl::Status OnHeader(const stelepb::BackupHeader& header,
                        std::uint64_t /*head_bytes*/) override {
    header_ = header;
    return Open(0);
  }
  absl::Status OnBytes(int /*file_number*/, std::uint64_t /*offset*/,
                       std::string_view bytes) override {
    return file_->Append(bytes);
  }
  absl::Status OnFileEnd(int file_number) override {
    absl::Status status = file_->Finish();
    file_.reset();
    return status.ok() && file_number + 1 < header_.files_size() ? Open(file_number + 1) : status;
  }

  const stelepb::BackupHeader& header() const { return header_; }

 private:
  absl::Status Open(int file_number) {
    auto file = storage::SyncedFile::Create(
        fs_, absl::StrCat(dir_, "/", header_.files(file_number).name()));
    if (!file.ok()) return file.status();
    file_ = *std::move(file);
    return absl::OkStatus();
  }

  storage::FileSystem* const fs_;
  const std::string dir_;
  stelepb::BackupHeader header_;
  std::unique_ptr<storage::SyncedFile> file_;
};

// What tells this cluster from that of the backup, and from those of other backups.
std::string SaltOf(const std::string& hash, const storage::RevisionJump& jump) {
  return SaltOfRestore(absl::StrCat(absl::BytesToHexString(hash), " +", jump.by,
                                    jump.compact ? " compacted" : "",
                                    jump.follows_clock ? " and to the clock" : ""));
}

absl::StatusOr<FilledStore> Unpack(storage::FileSystem* fs, const RestoreRequest& request,
                                   const std::string& dir,
                                   absl::FunctionRef<void(std::uint64_t)> moved) {
  Unpacker unpacker(fs, dir);
  absl::StatusOr<std::string> hash =
      storage::ReadBackupFile(fs, request.backup, request.check_hash, &unpacker, moved);
  if (!hash.ok()) return hash.status();
  return FilledStore{*std::move(hash), unpacker.header().revision(), request.jump};
}

// The file is read twice.
absl::StatusOr<FilledStore> UnpackEtcd(Disk* disk, const RestoreRequest& request,
                                       const std::string& dir,
                                       absl::FunctionRef<void(std::uint64_t)> moved) {
  storage::FileSystem* const fs = disk->files();
  const auto half = [moved](std::uint64_t bytes) { moved(bytes / 2); };
  absl::StatusOr<storage::EtcdSnapshotHash> hash =
      storage::HashEtcdSnapshot(fs, request.backup, half);
  if (!hash.ok()) return hash.status();
  if (request.check_hash && hash->stated != hash->computed) {
    return absl::DataLossError(
        absl::StrCat(request.backup,
                     hash->stated.empty()
                         ? ": has no SHA-256 at its end, as a copy of a server's "
                           "own file has none: take it with --skip-hash-check"
                         : ": is corrupt: " + storage::HashMismatch(hash->stated, hash->computed)));
  }
  const auto file = storage::BoltFile::Open(fs, request.backup);
  if (!file.ok()) return file.status();
  const auto engine = disk->OpenStore(dir, {});
  if (!engine.ok()) return engine.status();
  const absl::StatusOr<std::int64_t> revision = storage::ImportEtcd(*file, engine->get(), half);
  if (!revision.ok()) return revision.status();
  if (absl::Status flushed = (*engine)->Flush(); !flushed.ok()) return flushed;
  return FilledStore{std::move(hash->computed), *revision, request.jump};
}

absl::StatusOr<RestoredMember> Restore(
    Disk* disk, DataDir* data_dir, const RestoreRequest& request,
    absl::FunctionRef<absl::StatusOr<FilledStore>(const std::string&)> fill) {
  storage::FileSystem* const fs = disk->files();
  const std::string dir = data_dir->restoring();
  absl::Status status = fs->CreateDir(dir);
  if (status.ok()) status = fs->CreateDir(dir + "/store");
  if (status.ok()) status = fs->CreateDir(NewStoreDir(dir));
  if (!status.ok()) return status;
  const absl::StatusOr<FilledStore> unpacked = fill(NewStoreDir(dir));
  if (!unpacked.ok()) return unpacked.status();
  NewMember member;
  member.id_salt = SaltOf(unpacked->hash, unpacked->jump);
  member.plan = PlanFounding(request.members, request.name, request.token, member.id_salt);
  member.jump = unpacked->jump;
  if (request.members.size() == 1) {
    member.jump = storage::JumpOfOneMember(member.jump, unpacked->revision, request.unix_ms);
  }
  member.term_min = request.term_min;
  member.wal_dir = SeparateWalDir(request.wal_dir, request.data_dir);
  status = MakeNewMember(disk, dir, member);
  if (status.ok()) status = data_dir->PutRestoredInPlace();
  if (!status.ok()) return status;
  return RestoredMember{member.plan.identity, unpacked->revision};
}

}  // namespace

absl::StatusOr<RestoredMember> RestoreBackup(Disk* disk, const RestoreRequest& request,
                                             absl::FunctionRef<void(std::uint64_t)> moved) {
  return RestoreStore(disk, request, [&](const std::string& dir) {
    absl::StatusOr<FilledStore> store = storage::BoltFile::IsAt(disk->files(), request.backup)
                                            ? UnpackEtcd(disk, request, dir, moved)
                                            : Unpack(disk->files(), request, dir, moved);
    if (store.ok() && request.raises) store->jump = storage::JumpAbove(store->revision, 0);
    return store;
  });
}

absl::StatusOr<RestoredMember> RestoreStore(
    Disk* disk, const RestoreRequest& request,
    absl::FunctionRef<absl::StatusOr<FilledStore>(const std::string& dir)> fill) {
  storage::FileSystem* const fs = disk->files();
  const bool was_there = fs->Exists(request.data_dir);
  absl::StatusOr<std::unique_ptr<DataDir>> data_dir = DataDir::OpenEmpty(fs, request.data_dir);
  if (!data_dir.ok()) return data_dir.status();
  absl::StatusOr<RestoredMember> restored = Restore(disk, data_dir->get(), request, fill);
  if (!restored.ok()) {
    const std::string leftover = (*data_dir)->restoring();
    if (fs->Exists(leftover)) RemoveWithWal(fs, leftover).IgnoreError();
    if (!was_there) fs->RemoveTree(request.data_dir).IgnoreError();
    return restored;
  }
  return restored;
}

}  // namespace stele::server
