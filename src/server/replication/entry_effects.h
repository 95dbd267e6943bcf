// What the pipeline needs to know of log entries before they are applied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>

#include "src/raft/raft_log.h"
#include "src/raft/types.h"

namespace stele::server {

inline constexpr char kLeaseCheckpointSetting[] = "lease/checkpoint";

// True for entries that change only the store, whose flushes wait for the WAL. Changes of members
// and settings also reach the boot record and the `pki` directory, so they wait for the sync.
bool AppliesUnsynced(const raft::Entry& entry);

// How many of `entries` may share a batch. One that has waited for the sync ends its batch, so
// that the state which it leaves in other files includes no later, unsynced entry. A compaction
// begins a batch, so that watchers can keep a view with all revisions before it.
std::size_t BatchLength(std::span<const raft::Entry> entries);

// The leases that the committed entries after `applied` revoke; nothing if the log lacks some.
std::optional<std::set<std::int64_t>> LeasesRevokedAfter(const raft::RaftLog& log,
                                                         raft::Index applied);

// The lease IDs that may belong to a later grant than they did at some index, because the log has a
// revoke and then a grant of them. It includes uncommitted entries.
class Regrants {
 public:
  explicit Regrants(raft::Index since) : read_(since) {}

  // Reads the entries that were appended since the last call.
  void Read(const raft::RaftLog& log);
  // True for every ID if the log lacked an entry.
  bool MayInclude(std::int64_t id) const { return has_gap_ || granted_.contains(id); }

 private:
  raft::Index read_;
  bool has_gap_ = false;
  std::set<std::int64_t> revoked_;
  std::set<std::int64_t> granted_;
};

}  // namespace stele::server
