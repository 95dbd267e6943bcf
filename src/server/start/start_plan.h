// The decisions about how a member starts, as pure functions (docs/internals/starting.md).
#pragma once

#include <cstdint>

namespace stele::server {

// How a member finds its cluster.
enum class Discovery : std::uint8_t {
  kNewList,       // --initial-cluster with the state `new`, or CAs that --init has just made
  kExistingList,  // the same with `existing`
  kPods,          // --replicas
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

// The facts have no defaults, so the compiler reports a caller that omits one. In each struct,
// `others` is what the other hosts answer now, and `recorded` is the answer for which an earlier
// start was refused, or kEmpty.

// A host with --join that is not known to belong to the cluster there.
struct NewHostFacts {
  bool has_init;
  bool is_first;         // it has the first address of --join
  bool is_listed;        // it has any address of --join
  bool has_token;        // it has a token for other CAs than its own
  bool has_authorities;  // an earlier --init has made CAs
  bool has_data;         // a single member's store that never had a key does not count
  bool has_data_beside;  // see DataBeside
  PeerAnswer recorded;
  PeerAnswer others;
};

// A member whose data directory is empty.
struct EmptyMemberFacts {
  Discovery discovery;
  bool is_first_pod;
  bool has_etcd_name;  // the program was started as `etcd`
  PeerAnswer recorded;
  PeerAnswer others;
};

// Whether a member's data fits its flags.
enum class DataFit : std::uint8_t {
  kOwn,
  kOfOtherMember,
  kLeftFromFirstStart,  // see first_start.h
};

// A member that has data.
struct DataFacts {
  Discovery discovery;
  DataFit fit;
  Quorum quorum;
  PeerAnswer recorded;
  PeerAnswer others;
};

enum class StartStep : std::uint8_t { kResume, kFound, kEnrol, kJoin, kRepair, kWait, kRefuse };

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
  kLeftFromFirstStart,
  kCopy,
  kTwin,
  kSuperseded,
};

struct StartPlan {
  StartStep step;
  StartObstacle obstacle = StartObstacle::kNone;
};

// Ask again whenever the facts may have changed. Record `others` after kRefuse.
StartPlan PlanEnrolment(const NewHostFacts& facts);
StartPlan PlanBootstrapOrJoin(const EmptyMemberFacts& facts);
StartPlan PlanResume(const DataFacts& facts);

// Whether --force-new-cluster takes effect. If it does, it precedes PlanResume.
bool MayForce(Discovery discovery, bool has_data, PeerAnswer others);

}  // namespace stele::server
