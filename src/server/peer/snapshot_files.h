// The files of a snapshot while they arrive: written to a directory of their own, synced, and given
// the name under which CurrentStore finds them only when all are complete and durable. Dropped
// before that, nothing is left.
//
// One thread at a time; every call may wait for the disk.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "proto/peer.pb.h"
#include "src/raft/types.h"
#include "src/storage/file_system.h"
#include "src/storage/synced_file.h"

namespace stele::server {

class SnapshotFiles {
 public:
  // Judges the complete store in `dir` before it gets its name.
  using Check = std::function<absl::Status(raft::NodeId sender, const std::string& dir)>;

  // `store_dir`: where CurrentStore looks for stores.
  SnapshotFiles(storage::FileSystem* fs, std::string store_dir, Check check = {});
  ~SnapshotFiles();  // removes what is not complete
  SnapshotFiles(const SnapshotFiles&) = delete;
  SnapshotFiles& operator=(const SnapshotFiles&) = delete;

  // After an error only destruction is allowed. Until the snapshot is complete, another header
  // replaces it by a newer one.
  absl::Status Begin(const stelepb::SnapshotHeader& header);
  // Chunks come in order and without gaps. The last one completes the snapshot.
  absl::Status Add(const stelepb::SnapshotChunk& chunk);

  // The store is durable in SnapshotStoreName(header's index).
  bool complete() const { return complete_; }
  const stelepb::SnapshotHeader& header() const { return header_; }

 private:
  absl::Status RemoveAllButKept(const stelepb::SnapshotHeader& next);
  absl::Status OpenNext();
  absl::Status FinishFile();
  absl::Status CompleteIfAllAreThere();

  storage::FileSystem* const fs_;
  const std::string store_dir_;
  const Check check_;
  stelepb::SnapshotHeader header_;
  std::string dir_;  // empty before Begin
  int file_number_ = 0;
  std::unique_ptr<storage::SyncedFile> file_;
  bool complete_ = false;
};

}  // namespace stele::server
