// A WAL outside the data directory (--wal-dir).
//
// Every WAL that a member creates there is a new directory, <wal-dir>/stele-wal-<id>, and
// member/wal is a symbolic link to it. So the link moves with data that is set aside, and a new WAL
// never overwrites an old one. The flag says where a WAL is created; the link says which one is
// the member's.
//
// Links are read and made on the real file system: storage::FileSystem has none.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/storage/file_system.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

// The absolute form of --wal-dir. Empty if the flag is, or if it names a place in `member`, which
// is renamed as a whole; the WAL is then in member/wal itself.
std::string SeparateWalDir(const std::string& flag, const std::string& data_dir);

struct NewWal {
  storage::LogIdentity identity;
  raft::SnapshotMeta start;
  storage::LogStoreOptions options;
};

// Creates `wal_dir` and its parents if they are missing, and bars etcd from it. Does nothing if it
// is empty.
absl::Status MakeWalDir(storage::FileSystem* fs, const std::string& wal_dir);

// Creates the WAL of `member_dir`: in the existing `wal_dir`, or in `member_dir` if that is empty.
// Durable when this returns.
absl::StatusOr<std::unique_ptr<storage::LogStore>> CreateWal(storage::FileSystem* fs,
                                                             const std::string& member_dir,
                                                             const std::string& wal_dir,
                                                             const NewWal& wal);

// The directory that `member_dir`/wal links to; empty if that is not a link.
std::string LinkedWal(const std::string& member_dir);

// If `wal_dir` has a directory with the name of the linked WAL, points the link there: the WAL
// directory was moved or copied, or is mounted elsewhere. Returns whether the link changed.
absl::StatusOr<bool> RelinkWal(storage::FileSystem* fs, const std::string& member_dir,
                               const std::string& wal_dir);

// RelinkWal, and then makes a relative link absolute, so that `member_dir` can move.
absl::Status PinWalLink(storage::FileSystem* fs, const std::string& member_dir,
                        const std::string& wal_dir);

// Locks the linked WAL, because a copy of the data directory links to the same one. Null if there
// is no link. kAborted if the WAL is in use. kFailedPrecondition if it cannot be reached, which is
// not data loss: its volume may just not be mounted.
absl::StatusOr<std::unique_ptr<storage::FileLock>> LockLinkedWal(storage::FileSystem* fs,
                                                                 const std::string& member_dir);

// Removes `member_dir` and the WAL that it links to. A WAL stays if it is in use, or if it is not
// named as CreateWal names it.
absl::Status RemoveWithWal(storage::FileSystem* fs, const std::string& member_dir);

// Whether the directory name is that of a WAL in a WAL directory.
bool IsWalName(const std::string& name);

}  // namespace stele::server
