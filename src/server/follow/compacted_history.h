// Compares etcd's last revisions with a store that has compacted them. Such a store has only the
// versions that were current at its compaction, so it can prove a difference, but not equality.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// What etcd did in the revisions from `first` to `last`.
struct RecentChanges {
  // Takes the events in etcd's order, and ignores those of other revisions.
  void Add(const mvccpb::Event& event);

  std::int64_t first = 0;
  std::int64_t last = 0;
  std::int64_t last_put = 0;                         // a revision, or 0
  std::map<std::string, mvccpb::Event> newest = {};  // by key
};

struct CompactedComparison {
  bool differs = false;
  bool has_client_writes = false;  // expired leases do not explain the difference
  // The store's newest version that is older than `first`, of a key that etcd has not changed
  // since. The events say nothing about it.
  std::optional<mvccpb::KeyValue> unseen;
};

// Whether the store has compacted a revision after `last`, and can no longer read it.
bool HasCompactedAfter(const storage::ReadView& view, std::int64_t last);

// Looks at the store's versions from revision `oldest` on, which takes a scan of its keys.
// REQUIRES: 0 < oldest <= changes.first, and changes.last < view.compact_revision()
absl::StatusOr<CompactedComparison> CompareWithCompacted(const storage::ReadView& view,
                                                         const RecentChanges& changes,
                                                         std::int64_t oldest);

}  // namespace stele::server
