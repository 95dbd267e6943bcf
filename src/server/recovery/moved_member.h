// A member whose flags give it other peer URLs than the member table does. It tells the others
// where it is, so that it works without `stele member update` (docs/membership.md).
#pragma once

#include <string>
#include <vector>

#include "proto/command.pb.h"
#include "src/server/flags/options.h"
#include "src/storage/member/identity.h"

namespace stele::server {

// The member's own entry, if it has moved. The default URL is no statement about where it is.
const stelepb::MemberRecord* EntryIfMoved(const Options& options,
                                          const std::vector<stelepb::MemberRecord>& members,
                                          raft::NodeId self);

// What the member announces: the URLs of its flags, then those of its entry in `members`.
std::vector<std::string> OwnPeerUrls(const Options& options,
                                     const std::vector<stelepb::MemberRecord>& members,
                                     raft::NodeId self);

// If the member has moved, the others may have too: their URLs by --initial-cluster or --join.
std::vector<PeerAddress> OthersByFlags(const Options& options,
                                       const std::vector<stelepb::MemberRecord>& members,
                                       raft::NodeId self);

void WarnIfMoved(const Options& options, const std::vector<stelepb::MemberRecord>& members,
                 raft::NodeId self);

}  // namespace stele::server
