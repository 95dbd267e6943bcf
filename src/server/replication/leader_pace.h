// Decides whether a leader's disk or links are so bad that another member should lead. Pure: it
// sees only the core's status, the links and the time (docs/internals/member.md#slow-disks).
#pragma once

#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/raft/raw_node.h"
#include "src/server/replication/leader_choice.h"
#include "src/server/replication/link_choice.h"

namespace stele::server {

// For one term of leadership.
class LeaderPace {
 public:
  struct Verdict {
    raft::NodeId successor;  // kNoNode: keep leading
    // Entries wait, and none was applied for an election timeout.
    bool is_stalled = false;
    LinkGain gain = {};  // none if the disk is the reason
  };

  explicit LeaderPace(absl::Duration election_timeout) : timeout_(election_timeout) {}

  // Call it several times per election timeout. `has_backlog`: the unsynced entries approach the
  // bound at which the leader accepts no more.
  Verdict Observe(absl::Duration now, const raft::Status& status, bool has_backlog,
                  const PeerFitness& fitness, bool apply_is_blocked = false,
                  const LinkMap& links = {});
  // Whether a majority of `voters` would need a member that responds, but whose disk is more than
  // an election timeout behind those of today's majority.
  bool NeedsStalledDisk(absl::Duration now, const raft::Status& status,
                        const std::vector<raft::NodeId>& voters) const;

 private:
  struct Sample {
    absl::Duration time;
    raft::Index last_index;
  };

  void Record(absl::Duration now, const raft::Status& status);
  void ChooseByLinks(absl::Duration now, const raft::Status& status, const PeerFitness& fitness,
                     const LinkMap& links, Verdict* verdict);
  // The age of the first entry after `index`; zero if there is none.
  absl::Duration LagOf(raft::Index index, absl::Duration now) const;

  const absl::Duration timeout_;
  std::deque<Sample> samples_;  // ascending
  std::map<raft::NodeId, absl::Duration> last_slow_at_;
  std::map<raft::NodeId, raft::Index> matched_;
  std::set<raft::NodeId> behind_;  // when `matched_` last rose
  // Since when each kind of gain has held for a voter.
  std::map<std::pair<raft::NodeId, LinkGain::Kind>, absl::Duration> better_since_;
  raft::Index applied_;
  absl::Duration applied_at_;
  absl::Duration next_attempt_at_ = -absl::InfiniteDuration();

  // The samples ascend in time and index. Only a member with a known match can be behind.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
