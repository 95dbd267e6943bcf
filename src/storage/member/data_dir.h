// The data directory: made with the right modes, locked, and checked to be ours.
//
//   <dir>/LOCK           held while the daemon runs
//   <dir>/member/wal/    the write-ahead log (docs/internals/wal_format.md), or a link (wal_dir.h)
//   <dir>/member/reserve space for the day the disk is full (disk_space.h)
//   <dir>/member/store/  the store in force and its successor (current_store.h)
//   <dir>/member/boot    what the member remembers of itself (boot_record.h)
//   <dir>/member/damaged/  set aside: the log and the store before a repair (kept_data.h)
//   <dir>/member/replaced/ set aside: a store that a snapshot replaced and may not hold in full
//   <dir>/member/.touch/ keeps etcd out (etcd_barrier.h)
//   <dir>/restoring/     what will be member/, while it is being made of a backup or of member/
//   <dir>/renewed/       the same, complete and durable, for the moment before it is member/
//   <dir>/former/        set aside: member/ before --force-new-cluster
//   <dir>/discarded/     set aside: member/, moved by the operator after a history conflict
//
// If member/ is a mount point or a link, it is never renamed. The last four are then inside it
// (member_switch.h), and so is a second LOCK.
//
// An import of etcd's data (etcd_dir.h) adds:
//
//   <dir>/member/importing/   until the import is complete (import_staging.h)
//   <dir>/member/etcd/        etcd's files (import_switch.h)
//   <dir>/member/etcd-import  the import record (import_record.h)
//   <dir>/member/undone/      set aside: Stele's data before the move was undone (undo_import.h)
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Below store(): where the directory was when the member last took part in a backup.
inline constexpr char kPlaceName[] = "PLACE";
// Below store(): the file that names the store in force, and the first store.
inline constexpr char kStorePointerName[] = "CURRENT";
inline constexpr char kFirstStoreName[] = "store-0";
inline constexpr char kImportRecordName[] = "etcd-import";

// Creates the directory and its parents, durably.
absl::Status MakeDirs(storage::FileSystem* fs, const std::string& path);
// Also true for a directory that cannot be listed.
bool HasEntries(storage::FileSystem* fs, const std::string& dir);

class DataDir {
 public:
  // Whether there is, or can be, a data directory; changes nothing but closes it to other users.
  static absl::Status CheckPath(const std::string& path);

  // Whether the data directory has both a boot record and a store. Until it has, a start may need
  // the initial members.
  static bool IsBootstrapped(const std::string& path);

  // Whether member/ has data of Stele, and whether it has data of etcd. Both may be true.
  static bool HoldsOwnData(storage::FileSystem* fs, const std::string& path);
  static bool HoldsEtcdData(storage::FileSystem* fs, const std::string& path);
  // Whether member/ is between two sets of data (member_switch.h).
  static bool IsSwitching(storage::FileSystem* fs, const std::string& path);
  // Where release 0.2.0 put the data directory of an import (migrate.h).
  static std::string NestedIn(const std::string& path) { return path + "/stele"; }
  // NestedIn(path) if that has the data, otherwise `path`.
  static std::string Resolve(storage::FileSystem* fs, const std::string& path);

  // The error is one line that names the path and the cause.
  static absl::StatusOr<std::unique_ptr<DataDir>> Open(storage::FileSystem* fs,
                                                       const std::string& path);
  // Only locks an existing directory, whichever program's data it holds.
  static absl::StatusOr<std::unique_ptr<DataDir>> OpenUnchecked(storage::FileSystem* fs,
                                                                const std::string& path);
  // For a restore: the directory is new, empty, or what a broken restore left.
  static absl::StatusOr<std::unique_ptr<DataDir>> OpenEmpty(storage::FileSystem* fs,
                                                            const std::string& path);

  // Puts restoring/, which is complete and durable, in the place of member/, which becomes former/.
  // A crash leaves one or the other in place at the next Open.
  absl::Status PutRestoredInPlace();

  std::string wal() const { return path_ + "/member/wal"; }
  std::string member() const { return path_ + "/member"; }
  std::string reserve() const { return path_ + "/member/reserve"; }
  std::string store() const { return path_ + "/member/store"; }
  std::string restoring() const { return spare_dir() + "/restoring"; }
  std::string damaged() const { return path_ + "/member/damaged"; }
  std::string replaced() const { return path_ + "/member/replaced"; }
  std::string former() const { return spare_dir() + "/former"; }
  std::string discarded() const { return spare_dir() + "/discarded"; }
  // Whether member/ is a mount point or a link.
  bool is_member_apart() const { return is_member_apart_; }
  // Whether it has the files of an imported etcd.
  bool KeepsEtcdFiles() const;
  // All that exist, with their numbered predecessors (set_aside.h).
  std::vector<std::string> SetAsideDirs() const;
  // A name like discarded() that nothing has yet.
  std::string FreeDiscardPath() const;
  // Whether a log exists, that is, whether this member has been started before.
  bool HasLog() const;

 private:
  DataDir(storage::FileSystem* fs, std::string path);
  absl::Status FinishSwitch();
  absl::Status CheckIsNotEtcds();
  absl::Status Lock();
  absl::Status FinishRenewal();
  absl::Status CheckIsNew() const;
  std::string renewed() const { return path_ + "/renewed"; }
  // For data that replaces, or was replaced by, that in member/.
  std::string spare_dir() const { return is_member_apart_ ? member() : path_; }

  storage::FileSystem* const fs_;
  const std::string path_;
  const bool is_member_apart_;
  std::unique_ptr<storage::FileLock> lock_;
  std::unique_ptr<storage::FileLock> member_lock_;
};

}  // namespace stele::server
