// The decision about how a member starts, as a pure function (docs/internals/starting.md).
#pragma once

#include <cstdint>

namespace stele::server {

// How a member finds its cluster.
enum class Discovery : std::uint8_t {
  kNewList,       // --initial-cluster with the state `new`, or CAs that --init has just made
  kExistingList,  // the same with `existing`
  kPods,          // --replicas
  kJoinList,      // --join, while the host is not known to belong to the cluster there
  kEnrolled,      // it has the CAs of its cluster
};

// What another host means for this member. Of several answers, the last in this list counts.
enum class PeerAnswer : std::uint8_t {
  kEmpty,  // also if there is nobody to ask
  kOwnCluster,
  kSilent,
  kOtherCluster,  // with data
  kLeader,        // its cluster has a leader, and can take this member
  kKnowsSelf,     // its cluster has a member with these peer URLs, which had data
  kTwin,          // it was restored as a single member, as this one was
  kSuccessor,     // its cluster has taken the place of this member's, and has a leader
  kOriginal,      // it runs as the member whose data this one has
};

// What the member has reached of its own cluster.
enum class Quorum : std::uint8_t { kNone, kMajority, kLeader };

struct StartFacts {
  Discovery discovery = Discovery::kJoinList;
  bool forces = false;
  bool has_init = false;
  bool is_first = false;         // pod 0, or the first address of --join
  bool is_listed = false;        // in --join
  bool has_token = false;        // for other CAs than its own
  bool has_authorities = false;  // from an earlier --init
  bool has_data = false;  // with kJoinList: other than a single member's store that never had a key
  bool has_data_beside = false;  // see DataBeside
  bool is_misplaced = false;     // the data is that of another member than the flags name
  Quorum quorum = Quorum::kNone;
  PeerAnswer recorded = PeerAnswer::kEmpty;  // the answer for which an earlier start was refused
  PeerAnswer others = PeerAnswer::kSilent;
  bool has_etcd_name = false;
};

enum class StartStep : std::uint8_t {
  kResume,
  kForce,
  kFound,
  kEnrol,
  kJoin,
  kRepair,
  kWait,
  kRefuse
};

// Why a member waits or refuses. obstacle.h has the way out of each.
enum class StartObstacle : std::uint8_t {
  kNone,
  kNoLeader,
  kNotAdded,
  kNoToken,
  kDataBeside,
  kOwnCluster,
  kOtherCluster,
  kMisplaced,
  kCopy,
  kTwin,
  kSuperseded,
};

struct StartPlan {
  StartStep step;
  StartObstacle obstacle = StartObstacle::kNone;
};

// Ask again whenever the facts may have changed. Record `others` after kRefuse.
StartPlan PlanStart(const StartFacts& facts);

}  // namespace stele::server
