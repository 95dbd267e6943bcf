// Makes the store of one cluster that of another: all keys, leases, alarms and users stay, who the
// members are does not.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "src/raft/types.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

// For clients that have seen later revisions than the store holds: what they remember shall not be
// mistaken for what comes now.
struct RevisionJump {
  std::int64_t by = 0;   // added to the current revision
  bool compact = false;  // everything up to there counts as compacted
  // The new cluster goes on to RevisionAtTime of its first start, which is the same on all its
  // members. Only the clock puts a second restore of one backup above the writes after the first.
  bool follows_clock = false;
};

// Kubernetes' advice for a restore.
inline constexpr std::int64_t kRevisionBump = 1'000'000'000;

// The jump of a restore from `revision` if the operator has chosen none. Rounding gives all members
// the same one, also if `newest`, the highest revision that is known, still grows. Pure.
RevisionJump JumpAbove(std::int64_t revision, std::int64_t newest);

// The microseconds since 2026, which outrun the writes of any cluster. Pure.
std::int64_t RevisionAtTime(std::int64_t unix_ms);

// A single member need not agree with others, so it follows the clock at once. That also works
// before store format 7. Pure.
RevisionJump JumpOfOneMember(RevisionJump jump, std::int64_t revision, std::int64_t unix_ms);

struct ApplyPass;
// For the announcement that gives a cluster its history ID: carries out `follows_clock`.
// REQUIRES: the command is the first of its pass, which began at `snapshot`.
absl::Status RaiseRestoredRevision(ApplyPass& pass, const EngineSnapshot& snapshot,
                                   std::int64_t unix_ms);

// What becomes of the record of following. A restored store does not follow.
enum class Following : std::uint8_t { kEnds, kGoesOn };

// In one batch, flushed when this returns: `members` are the members and the founders, nobody was
// ever removed. The result is the entry behind which the new cluster's log begins. kDataLoss: there
// is no state to begin with. REQUIRES: `members` are founders of a new cluster.
absl::StatusOr<raft::EntryId> Refound(Engine* engine,
                                      const std::vector<stelepb::MemberRecord>& members,
                                      RevisionJump jump, Following following = Following::kEnds);

}  // namespace stele::storage
