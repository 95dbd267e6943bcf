// All that a feature can use of its member. ClusterMember implements it.
//
// Everything here outlives the features, and may be used by any thread unless its own header says
// otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <set>

#include "proto/cluster.pb.h"
#include "src/server/member/common.h"
#include "src/server/member/peers.h"
#include "src/server/member/replica.h"
#include "src/server/replication/blocking_replica.h"
#include "src/server/replication/leader_choice.h"
#include "src/server/start/data_guard.h"

namespace stele::server {

// What one feature sets in Attach, and another reads later. Each works without the other.
struct SharedFacts {
  // From following, for the backup: when the copy was last known to be current.
  std::atomic<std::int64_t> source_seen_ms = 0;
  // From following, for managed TLS: the member can change nothing, not even its users.
  bool only_observes = false;
  // From managed TLS, for the backup: the member's CAs with their keys. May be empty.
  std::function<stelepb::Enrolment()> enrolment;
};

class Member {
 public:
  virtual ~Member() = default;

  // The flags, the host with its clock and threads, and the budgets.
  virtual const Common& common() const = 0;
  // View() reads what this member has applied, and proposals() writes. Neither blocks.
  virtual Replica& replica() const = 0;
  // Reads, proposals and settings for a thread that may wait, such as that of a RepeatingTask.
  virtual BlockingReplica blocking_replica() const = 0;
  // For timers. Its tasks must not block.
  virtual TaskLoop& peer_loop() = 0;

  virtual Disk& disk() const = 0;
  virtual MemberStorage& storage() = 0;
  virtual DataOrigin origin() const = 0;
  virtual Peers& peers() const = 0;
  virtual PeerNetwork& network() = 0;
  virtual const DataGuard& guard() const = 0;
  virtual Lifecycle& lifecycle() const = 0;
  virtual SharedFacts& shared() = 0;

  // Gives leadership to one of `among`, if this member leads. `why` is a literal for the log.
  virtual void HandOver(TransferReason reason, const char* why, std::set<raft::NodeId> among) = 0;
  // While changes do not arrive from the cluster that takes the writes, the member is not fit.
  virtual void SetSourceLost(bool is_lost) = 0;
};

}  // namespace stele::server
