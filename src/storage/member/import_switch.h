// Puts imported data in the place of etcd's (member_switch.h). etcd's files move to member/etcd,
// and those under --wal-dir to <wal-dir>/etcd.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "proto/etcd_import.pb.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Whether this process can move etcd's files within `member_dir`. The error says what to change.
absl::Status CheckEtcdFilesCanMove(const std::string& member_dir);

// Bars etcd, and decides the switch to `dir`, which is complete, durable and on the file system of
// `member_dir`. etcd's files stay where they are until FinishImportSwitch. `wal_dir` is from
// SeparateWalDir.
absl::Status BeginImportSwitch(storage::FileSystem* fs, const std::string& member_dir,
                               const std::string& dir, const std::string& wal_dir,
                               stelepb::EtcdFingerprint record);

// Does nothing unless a switch is unfinished.
absl::Status FinishImportSwitch(storage::FileSystem* fs, const std::string& member_dir);

// Moves the files of etcd's WAL, and nothing else, between two directories. Durable when this
// returns.
absl::Status MoveEtcdWalFiles(storage::FileSystem* fs, const std::string& from,
                              const std::string& to);

}  // namespace stele::server
