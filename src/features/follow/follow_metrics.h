// The metrics of a cluster that follows another.
#pragma once

#include "proto/follow.pb.h"
#include "src/server/monitoring/families.h"

namespace stele::server {

void AddFollowMetrics(const stelepb::FollowReport& report, Families* families);

}  // namespace stele::server
