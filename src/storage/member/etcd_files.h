// The data directory of a stopped etcd member. Nothing here changes its files.
//
//   <dir>/member/snap/db               the database; since etcd 3.6 the source of the members
//   <dir>/member/snap/INDEX.snap.db    a database from the leader that is not installed yet
//   <dir>/member/snap/TERM-INDEX.snap  the v2 store, with the members, at that entry; not in 3.8
//   <dir>/member/wal/                  the WAL, unless --wal-dir names another place
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "proto/etcd_import.pb.h"
#include "src/storage/file_system.h"

namespace stele::server {

struct EtcdPaths {
  // `wal_flag` may be empty.
  static EtcdPaths Of(const std::string& data_dir, const std::string& wal_flag);

  std::string snap;
  std::string database;
  std::string wal;
};

// `wal_file` is the WAL's last file, or empty, and `wal_end` the end of its records.
absl::StatusOr<stelepb::EtcdFingerprint> TakeFingerprint(storage::FileSystem* fs,
                                                         const EtcdPaths& paths,
                                                         const std::string& wal_file,
                                                         std::uint64_t wal_end);

bool HasEtcdWal(storage::FileSystem* fs, const std::string& dir);

// Whether `path` is a database to which etcd has never applied an entry or restored a key.
bool IsUnusedEtcdDatabase(storage::FileSystem* fs, const std::string& path);

// Whether the files are not as they were at `then`. Reads only a few pages. A WAL that was removed
// does not count as a change.
bool HasEtcdRunSince(storage::FileSystem* fs, const EtcdPaths& paths,
                     const stelepb::EtcdFingerprint& then);

// Takes shared locks on the files that etcd locks, on the real file system, so that etcd cannot run
// on them. kAborted: it does. The error says what to do.
absl::StatusOr<std::unique_ptr<storage::FileLock>> LockEtcdDir(storage::FileSystem* fs,
                                                               const EtcdPaths& paths);

}  // namespace stele::server
