// Connects following to a member.
#pragma once

#include <memory>

#include "src/server/follow/follower.h"
#include "src/server/node/cluster_member.h"

namespace stele::server {

// `member` has recovered. All outlive the follower.
std::unique_ptr<Follower> AttachFollower(const Common& common, ClusterMember* member,
                                         Source* source);

}  // namespace stele::server
