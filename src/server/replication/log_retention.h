// Decides how much of the log is kept although the store has flushed it: for slow followers, for
// members that receive a snapshot, and for the backup archive. For the Raft loop's thread.
#pragma once

#include <cstdint>
#include <map>

#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/raft/raw_node.h"
#include "src/server/runtime/clock.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

class LogRetention {
 public:
  struct Options {
    // Kept behind the released index for slow followers: at most so many entries and bytes.
    std::uint64_t catch_up_entries = 5000;
    std::uint64_t catch_up_bytes = std::uint64_t{32} << 20U;
    // For a member that gets a snapshot, what follows the snapshot is kept until the member has
    // nearly caught up, but not for longer than this after it has the snapshot, nor more than so
    // many bytes: the log is in memory. If that was too little, twice as much the next time, up to
    // the last bound.
    absl::Duration snapshot_hold_max = absl::Minutes(10);
    std::uint64_t snapshot_hold_bytes = std::uint64_t{256} << 20U;
    std::uint64_t snapshot_hold_bytes_last = std::uint64_t{2} << 30U;
  };

  // The pointers outlive this object.
  LogRetention(const Options& options, const storage::LogStore* log, const raft::RawNode* node,
               const Clock* clock)
      : options_(options), log_(log), node_(node), clock_(clock) {}

  void OnSnapshotSent(raft::NodeId peer, raft::Index last);
  void OnSnapshotEnded(raft::NodeId peer, bool installed);
  void HoldForArchive(raft::Index last, std::uint64_t bytes_max) {
    archive_hold_ = {last, bytes_max};
  }

  // The last entry to release when the store has flushed up to `durable`.
  raft::Index ReleaseTo(raft::Index durable);
  // The same on a full disk: nothing is kept for the archive, and `bytes_max` for slow followers.
  raft::Index ReleaseForRoom(raft::Index durable, std::uint64_t bytes_max);

 private:
  struct Hold {
    raft::Index last;  // of the snapshot, later what the member has
    absl::Duration until;
    bool installed = false;
  };
  struct ArchiveHold {
    raft::Index last;
    std::uint64_t bytes_max = 0;
  };

  raft::Index CatchUpStart(raft::Index durable, std::uint64_t bytes_kept) const;
  // `release_to`, or less if a member that gets a snapshot needs entries before it.
  raft::Index HeldBack(raft::Index release_to);
  raft::Index HeldForArchive(raft::Index release_to) const;
  bool IsOver(raft::NodeId peer, const Hold& hold, raft::Role role, raft::Index release_to);

  const Options options_;
  const storage::LogStore* const log_;
  const raft::RawNode* const node_;
  const Clock* const clock_;
  std::map<raft::NodeId, Hold> holds_;
  std::map<raft::NodeId, std::uint64_t> hold_bytes_;  // of those that need more than one snapshot
  ArchiveHold archive_hold_;

  // A hold has an end exactly if its snapshot is installed. No member's allowance exceeds the last
  // bound.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
