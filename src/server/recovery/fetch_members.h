// Asks a running cluster who belongs to it, before this member is part of it.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/peer.pb.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"
#include "src/server/recovery/join_plan.h"

namespace stele::server {

// Asks the peer ports at `urls` one after another until one answers; blocks, each for `timeout` at
// most. The error names the last failure.
absl::StatusOr<stelepb::MemberList> FetchMembers(const std::vector<std::string>& urls,
                                                 PeerNetwork* network, absl::Duration timeout,
                                                 const stelepb::MemberListQuestion& question = {});

// Asks the member at `url` to have its cluster add or replace a member. Blocks.
absl::Status AskMemberChange(const std::string& url, PeerNetwork* network, std::uint64_t cluster_id,
                             const stelepb::Command& change, absl::Duration timeout);

}  // namespace stele::server
