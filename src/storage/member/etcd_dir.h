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
#include <vector>

#include "absl/status/statusor.h"
#include "proto/etcd_import.pb.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/etcd/etcd_wal.h"
#include "src/storage/file_system.h"

namespace stele::server {

struct EtcdPaths {
  // `wal_flag` may be empty.
  static EtcdPaths Of(const std::string& data_dir, const std::string& wal_flag);

  std::string snap;
  std::string database;
  std::string wal;
};

struct EtcdDir {
  storage::EtcdWal wal;
  storage::BoltFile database;
  std::uint64_t applied_index = 0;  // the WAL has all later entries
  std::uint64_t commit_index = 0;   // later entries may be committed, too
  // The last entry that changes the members may not be committed, so the quorum is not known.
  bool is_changing_members = false;
  stelepb::EtcdLog log;
  stelepb::EtcdFingerprint fingerprint;
  std::vector<std::string> v2_keys;  // those that may still exist
};

// Reads the whole WAL, and of the database only its version, index and members. kNotFound: there is
// no WAL. kDataLoss: a file is corrupt, or the files do not fit together. kOutOfRange: they are of
// a newer etcd than Stele knows. kInvalidArgument: etcd itself is unclear about its voters.
// With `is_running`, snapshots that etcd takes meanwhile are ignored.
absl::StatusOr<EtcdDir> ReadEtcdDir(storage::FileSystem* fs, const EtcdPaths& paths,
                                    bool is_running = false);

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
