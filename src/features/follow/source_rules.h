// What a cluster may ask of its source in each state, and how often. Pure.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "src/features/follow/source.h"
#include "src/storage/auth/auth_state.h"

namespace stele::server {

enum class Relation : std::uint8_t {
  kObserving,  // --follow-read-only, and clusters that do not follow yet or any more
  kFollowing,
  kPromoting,
  kKeeping,   // promoted with --keep-source
  kReplacing  // promoted without it
};

Relation RelationOf(const stelepb::FollowPlan& plan, bool is_read_only);

// Whether the call may be sent in this state, by the table in docs/internals/follow.md.
bool IsAllowedCall(const SourceCall& call, Relation relation, bool is_source_stele);

// Refuses a change of users after which the source would refuse this member, and so all its
// clients.
absl::Status CheckKeepsLogin(const SourceCall& call, const SourceLogin& login,
                             const storage::AuthState& auth);

// Allows three snapshots in a row, and then 2 MB a second on average.
class SnapshotBudget {
 public:
  // Returns how long the next snapshot must wait.
  absl::Duration Delay(absl::Duration now) const;
  void Spend(std::uint64_t bytes, absl::Duration now);

 private:
  absl::Duration last_price_;
  absl::Duration paid_at_ = -absl::InfiniteDuration();
};

// Whether to catch up from a snapshot instead of a watch. etcd sends a watcher that is behind 1,000
// revisions at a time. Each time it reads all the rest too, and blocks its writes. A snapshot has
// the same revisions, and blocks nothing. `behind_before` is the distance at the previous snapshot
// of this attempt to catch up, or 0.
bool CatchesUpBySnapshot(std::int64_t behind, std::int64_t source_bytes,
                         std::int64_t behind_before);

}  // namespace stele::server
