// The label under which the duration of a command is counted.
#pragma once

#include "proto/command.pb.h"
#include "src/server/metrics/request_meters.h"

namespace stele::server {

// kUncountedProposal for membership changes, as in etcd, and for commands that only Stele has.
ProposalType ProposalTypeOf(const stelepb::Command& command);

}  // namespace stele::server
