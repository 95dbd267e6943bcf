#include "src/server/replication/leader_choice.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "src/raft/check.h"
#include "src/server/runtime/mutation.h"

namespace stele::server {
namespace {

constexpr std::uint64_t kKeepingUpLagMax = 1000;  // entries

bool MustGo(TransferReason reason) {
  return reason == TransferReason::kLeaves || reason == TransferReason::kCannotServe;
}

bool IsAbleToLead(TransferReason reason, const PeerFitness& fitness, raft::NodeId member) {
  if (reason == TransferReason::kCannotServe) return fitness.MayCount(member);
  if (reason != TransferReason::kBadLinks) return true;
  const auto record = fitness.members.find(member);
  return record != fitness.members.end() && record->second.is_quick &&
         (!record->second.has_resigned || Planted(Mutation::kMovesAgain));
}

}  // namespace

bool KeepsUp(const raft::Status& status, const raft::Status::Peer& peer) {
  return peer.lately_active && peer.match_index.value > 0 &&
         peer.match_index.value + kKeepingUpLagMax >= status.last_entry.index.value;
}

bool IsFitToLead(TransferReason reason, const PeerFitness& fitness, raft::NodeId member) {
  return !fitness.never_leading.contains(member) && IsAbleToLead(reason, fitness, member);
}

raft::NodeId ChooseLeader(TransferReason reason, const raft::Status& status,
                          const PeerFitness& fitness,
                          const std::optional<std::set<raft::NodeId>>& among) {
  using Peer = raft::Status::Peer;
  std::vector<Peer> able = status.peers;
  std::erase_if(able, [&](const Peer& peer) {
    // Proposals wait during a transfer, so one without need goes only to a member that keeps up.
    return peer.id == status.id || peer.is_learner || peer.is_unreachable ||
           (among && !among->contains(peer.id)) || !IsAbleToLead(reason, fitness, peer.id) ||
           (reason == TransferReason::kNeverLeads && !KeepsUp(status, peer));
  });
  const auto is_fit = [&](const Peer& peer) { return IsFitToLead(reason, fitness, peer.id); };
  // No member is recently active just after a check of the quorum. The caller then asks again.
  const bool has_choice = std::ranges::any_of(able, [&](const Peer& peer) {
    return is_fit(peer) && (peer.lately_active || peer.recently_active);
  });
  const bool takes_any = MustGo(reason) && !has_choice;
  std::erase_if(able, [&](const Peer& peer) {
    return !peer.recently_active || !(takes_any || is_fit(peer));
  });
  // In a quiet cluster, only heartbeats tell of a host that has just fallen silent.
  const auto best = std::ranges::max_element(
      able, {}, [](const Peer& peer) { return std::tuple(peer.match_index, peer.acked_round); });
  if (best == able.end()) return raft::kNoNode;
  STELE_CHECK(takes_any || !fitness.never_leading.contains(best->id));
  return best->id;
}

}  // namespace stele::server
