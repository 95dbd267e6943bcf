// Keeps members with different histories apart, and remembers whom it refused (docs/repair.md).
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/history.pb.h"
#include "src/base/invariants.h"
#include "src/server/peer/history_conflict.h"
#include "src/server/runtime/clock.h"

namespace stele::server {

// What a refused member is told. It logs each different text once, so this has no revision in it.
absl::Status OtherHistoryError();

class HistoryGuard {
 public:
  struct Dependencies {
    raft::NodeId self;
    bool restored = false;  // the cluster began with a backup or with --force-new-cluster
    const Clock* clock = nullptr;
    std::function<stelepb::History()> history;
    std::function<raft::NodeId()> leader;
    std::function<raft::Index()> last_index;  // of the WAL
  };
  struct Caller {
    raft::NodeId id;
    std::vector<std::string> peer_urls;
    bool same_cluster_id = true;
    std::string introduction;  // empty if its release sends none
  };

  explicit HistoryGuard(Dependencies surroundings);

  // What this member sends as metadata when it opens a stream to another one.
  std::string Introduction() const;

  // kFailedPrecondition if the caller has another history.
  absl::Status CheckCaller(Caller caller);
  // The same for a history that was received in any other way. `peer` describes its sender.
  absl::Status Check(const stelepb::History& theirs, HistoryConflict peer);

  std::vector<HistoryConflict> conflicts() const;
  std::size_t conflict_count() const { return count_; }
  // Forgets members that have been silent for minutes, except for `absent` ones: a member that
  // exited because of the conflict stays reported until it is back or removed.
  void Expire(const std::set<raft::NodeId>& absent);

  // For the log or an error: all conflicts, with the revision of each side.
  std::string Describe() const;

 private:
  struct Entry {
    HistoryConflict conflict;
    absl::Duration log_at = -absl::InfiniteDuration();
  };

  // Returns whether it is time to log this conflict.
  bool Remember(const HistoryConflict& conflict);
  void Forget(raft::NodeId peer);
  OwnSide SideOf(const stelepb::History& own) const;

  const Dependencies deps_;
  mutable std::mutex mutex_;
  std::map<raft::NodeId, Entry> entries_;  // guarded by mutex_
  std::atomic<std::size_t> count_ = 0;

  // `count_` is the number of conflicts, which is bounded. Each is kept under its peer.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
