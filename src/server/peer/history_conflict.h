// What a member does when other members have another history than its own (docs/repair.md). Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "proto/command.pb.h"
#include "src/raft/types.h"

namespace stele::server {

// Another member whose data has diverged from this member's.
struct HistoryConflict {
  raft::NodeId peer;
  std::vector<std::string> peer_urls = {};  // empty if it did not announce them
  std::int64_t revision = 0;                // 0 if it runs a release that does not report it
  bool has_leader = false;
  bool same_cluster_id = true;
  // False if the cluster ids differ because an operator restored or forced one of the two.
  bool is_accident = true;
  absl::Duration seen_at = {};
};

struct ConflictFacts {
  raft::NodeId self;
  std::vector<stelepb::MemberRecord> members;  // in this member's history
  bool has_leader = false;
  // This member bootstrapped its cluster and has never had another member.
  bool bootstrapped_alone = false;
};

enum class ConflictAction {
  kContinue,  // this history has a quorum, or may still get one
  kRejoin,    // bootstrapped alone by mistake, and the real cluster has a quorum
  kExit,      // this history cannot get a quorum: the operator must choose
};

// Only conflicts that were seen in the last few seconds count.
ConflictAction ChooseAction(const ConflictFacts& facts,
                            const std::vector<HistoryConflict>& conflicts, absl::Duration now);

struct OwnSide {
  std::int64_t revision = 0;
  std::uint64_t unapplied_entries = 0;  // at the end of the WAL; each may be one more revision
  bool restored = false;                // its cluster began with a backup
};

// Names the other members and the revision of each side.
std::string DescribeConflicts(const OwnSide& own, const std::vector<HistoryConflict>& conflicts);

}  // namespace stele::server
