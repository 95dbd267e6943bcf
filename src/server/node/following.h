// Connects following to a member.
#pragma once

#include "src/server/follow/follower.h"
#include "src/server/node/cluster_member.h"

namespace stele::server {

BlockingReplica BlockingReplicaOf(const Common& common, const ClusterMember& member);

// `member` has recovered. All outlive the follower.
Follower::Surroundings FollowerSurroundings(const Common& common, ClusterMember* member,
                                            Source* source);

}  // namespace stele::server
