// Where the WAL of the running member is (src/storage/member/wal_dir.h): creates it, follows
// --wal-dir, holds the lock of a WAL outside the data directory, and logs what looks like a
// mistake.
//
// Of the thread that starts the node. Once Raft runs, the accessors may be used by any thread.
#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/server/flags/options.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/disk.h"
#include "src/storage/member/identity.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

class WalLocation {
 public:
  // `disk` and `data_dir` outlive this object.
  WalLocation(const Options& options, Disk* disk, const DataDir* data_dir);

  // Before anything is read from the WAL, and again after member/ was replaced. Never kDataLoss: a
  // WAL that cannot be reached must not start a repair.
  absl::Status Attach();
  // Creates an empty WAL and attaches to it. REQUIRES: the member has none.
  absl::StatusOr<std::unique_ptr<storage::LogStore>> Create(const PeerIdentity& identity,
                                                            const raft::ConfState& conf_state);

  // Where a new WAL goes; empty for the data directory.
  const std::string& wal_dir() const { return wal_dir_; }
  // With a segment size that suits the disk of the WAL.
  storage::LogStoreOptions LogOptions() const;
  // Whether the WAL is on another file system than the store.
  bool has_own_disk() const { return has_own_disk_; }

 private:
  absl::Status FollowFlag();
  void BarEtcd(const std::filesystem::path& linked) const;
  void WarnOfOtherWals() const;

  Disk& disk_;
  const DataDir& data_dir_;
  const std::string wal_dir_;
  std::unique_ptr<storage::FileLock> lock_;
  bool has_own_disk_ = false;
};

}  // namespace stele::server
