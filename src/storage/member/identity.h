// Who a member is, and whom it talks to.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "proto/command.pb.h"
#include "src/raft/types.h"

namespace stele::server {

struct PeerIdentity {
  std::uint64_t cluster_id = 0;
  raft::NodeId self;
};

// Whether members with these history ids have different histories; 0: unknown.
inline bool LiveApart(std::uint64_t one, std::uint64_t other) {
  return one != 0 && other != 0 && one != other;
}

struct PeerAddress {
  raft::NodeId id;
  std::vector<std::string> urls;  // tried in turn; checked
};

// Where all of `members` but `self` can be reached.
std::vector<PeerAddress> OthersOf(const std::vector<stelepb::MemberRecord>& members,
                                  raft::NodeId self);
bool HasMember(const std::vector<stelepb::MemberRecord>& members, raft::NodeId id);
std::vector<raft::NodeId> VotersOf(const std::vector<stelepb::MemberRecord>& members);

}  // namespace stele::server
