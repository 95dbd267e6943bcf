// The data directory: made with the right modes, locked, and checked to be ours.
//
//   <dir>/LOCK           held while the daemon runs
//   <dir>/member/wal/    the write-ahead log (docs/internals/wal_format.md), or a link (wal_dir.h)
//   <dir>/member/reserve space for the day the disk is full (disk_space.h)
//   <dir>/member/store/  the store in force and its successor (current_store.h)
//   <dir>/member/boot    what the member remembers of itself (boot_record.h)
//   <dir>/member/damaged/  set aside: the log and the store before a repair (kept_data.h)
//   <dir>/member/replaced/ set aside: a store that a snapshot replaced and may not hold in full
//   <dir>/restoring/     what will be member/, while it is being made of a backup or of member/
//   <dir>/renewed/       the same, complete and durable, for the moment before it is member/
//   <dir>/former/        set aside: member/ before --force-new-cluster
//   <dir>/discarded/     set aside: member/, moved by the operator after a history conflict
//
// In a data directory of etcd (etcd_dir.h), member/ stays etcd's. All of the above is then in:
//
//   <dir>/stele/            with the file etcd-import (import_record.h)
//   <dir>/stele.importing/  until the import is complete (import_staging.h)
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Below store(): the file that names the store in force, and the first store.
inline constexpr char kStorePointerName[] = "CURRENT";
inline constexpr char kFirstStoreName[] = "store-0";
inline constexpr char kImportRecordName[] = "etcd-import";

// Creates the directory and its parents, durably.
absl::Status MakeDirs(storage::FileSystem* fs, const std::string& path);

class DataDir {
 public:
  // Whether there is, or can be, a data directory; changes nothing but closes it to other users.
  static absl::Status CheckPath(const std::string& path);

  // Whether the data directory has both a boot record and a store. Until it has, a start may need
  // the initial members.
  static bool IsBootstrapped(const std::string& path);

  static bool HoldsEtcdData(storage::FileSystem* fs, const std::string& path);
  static std::string InsideEtcds(const std::string& path) { return path + "/stele"; }
  // InsideEtcds(path) if etcd's data in `path` was imported, otherwise `path`.
  static std::string Resolve(storage::FileSystem* fs, const std::string& path);

  // The error is one line that names the path and the cause.
  static absl::StatusOr<std::unique_ptr<DataDir>> Open(storage::FileSystem* fs,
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
  std::string restoring() const { return path_ + "/restoring"; }
  std::string damaged() const { return path_ + "/member/damaged"; }
  std::string replaced() const { return path_ + "/member/replaced"; }
  std::string former() const { return path_ + "/former"; }
  std::string discarded() const { return path_ + "/discarded"; }
  // Those of the last four that exist, with their numbered predecessors (set_aside.h).
  std::vector<std::string> SetAsideDirs() const;
  // A name like discarded() that nothing has yet.
  std::string FreeDiscardPath() const;
  // Whether a log exists, that is, whether this member has been started before.
  bool HasLog() const;

 private:
  DataDir(storage::FileSystem* fs, std::string path) : fs_(fs), path_(std::move(path)) {}
  absl::Status Lock();
  absl::Status FinishRenewal();
  absl::Status CheckIsNew() const;
  std::string renewed() const { return path_ + "/renewed"; }

  storage::FileSystem* const fs_;
  const std::string path_;
  std::unique_ptr<storage::FileLock> lock_;
};

}  // namespace stele::server
