// Reads the log, the database and the members of a stopped etcd member, for the import.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/etcd_import.pb.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/etcd/etcd_wal.h"
#include "src/storage/file_system.h"
#include "src/storage/member/etcd_files.h"

namespace stele::server {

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

}  // namespace stele::server
