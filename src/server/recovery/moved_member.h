// A member whose flags give it other peer URLs than the member table does. It tells the others
// where it is, so that it works without `stele member update` (docs/membership.md).
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "src/member/identity.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"

namespace stele::server {

// What the member announces: the URLs of its flags, then those of its entry in `members`.
std::vector<std::string> OwnPeerUrls(const Options& options,
                                     const std::vector<stelepb::MemberRecord>& members,
                                     raft::NodeId self);

// If the member has moved, the others may have too: their URLs by --initial-cluster or --join.
std::vector<PeerAddress> OthersByFlags(const Options& options,
                                       const std::vector<stelepb::MemberRecord>& members,
                                       raft::NodeId self);

// Two processes with one member ID would vote twice. So this fails, with the cause, if the member
// has moved and its data looks like a copy. REQUIRES: its peer port is not open yet.
absl::Status CheckIsNoCopy(const Options& options,
                           const std::vector<stelepb::MemberRecord>& members,
                           const PeerIdentity& identity, PeerNetwork* network);

void WarnIfMoved(const Options& options, const std::vector<stelepb::MemberRecord>& members,
                 raft::NodeId self);

}  // namespace stele::server
