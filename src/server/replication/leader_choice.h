// Which member gets leadership when the leader gives it away by itself. Every such transfer asks
// ChooseLeader; only an operator names a successor. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "src/raft/raw_node.h"
#include "src/server/rpc/fitness.h"

namespace stele::server {

enum class TransferReason : std::uint8_t {
  // The leader must go, so a member with --never-lead is the last resort.
  kLeaves,       // it stops, or is removed
  kCannotServe,  // its data is damaged, or its disk is short of space
  // The leader could stay, and does so unless a better one exists.
  kNeverLeads,
  kSlowDisk,
  kBadLinks,
  kSourceLost,  // of the followed cluster
};

// Whether it responds, and its log is close to the leader's.
bool KeepsUp(const raft::Status& status, const raft::Status::Peer& peer);

// Whether the record of `member` allows it to take over, other than as the last resort.
bool IsFitToLead(TransferReason reason, const PeerFitness& fitness, raft::NodeId member);

// The fit voter with the longest log that has just responded, or kNoNode. `status` is the leader's.
// `among` are the members that lack the leader's problem, if the caller has measured that.
raft::NodeId ChooseLeader(TransferReason reason, const raft::Status& status,
                          const PeerFitness& fitness,
                          const std::optional<std::set<raft::NodeId>>& among = std::nullopt);

}  // namespace stele::server
