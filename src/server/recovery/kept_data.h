// Sets aside the data that a repair or a snapshot replaces, and removes it once the cluster is
// known to hold all of it (docs/repair.md).
#pragma once

#include <atomic>
#include <cstddef>

#include "absl/status/status.h"
#include "proto/boot.pb.h"
#include "proto/history.pb.h"
#include "src/storage/engine/engine.h"
#include "src/storage/file_system.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/disk.h"

namespace stele::server {

// The cause of the repair with which a removed member returns. Its data is intact, and is kept.
inline constexpr char kReturnCause[] = "this member was removed, and returns under a new ID";

class KeptData {
 public:
  // Both outlive this object.
  KeptData(Disk* disk, const DataDir* data_dir)
      : disk_(disk), fs_(disk->files()), data_dir_(data_dir) {}

  // Moves the log and the store, which must be closed, to member/damaged, with a copy of `boot`.
  // After a crash, calling it again completes the move. For kReturnCause it is member/replaced.
  absl::Status SetAsideDamaged(const stelepb::BootRecord& boot);

  // Before a snapshot takes the place of `former`: keeps a checkpoint of it in member/replaced,
  // unless `next` is known to hold all of it.
  absl::Status BeforeSnapshot(storage::Engine* former, storage::Engine* next);

  // Removes those directories of SetAsideDamaged that the committed history `cluster` holds in
  // full.
  absl::Status RemoveRedundant(const stelepb::History& cluster);
  // The same, but only if the disk is too short for the leader's snapshot beside them.
  absl::Status MakeRoom(const stelepb::History& cluster);

  // Lists the directories again, for count(). Any thread that may wait for the disk.
  void Recount() { count_ = data_dir_->SetAsideDirs().size(); }
  // Logs what is kept, and what the operator can do with it.
  void Report();
  // Any thread.
  std::size_t count() const { return count_; }

 private:
  Disk* const disk_;
  storage::FileSystem* const fs_;
  const DataDir* const data_dir_;
  std::atomic<std::size_t> count_ = 0;
};

}  // namespace stele::server
