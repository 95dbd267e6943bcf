#include "src/server/member/link_monitor.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "src/server/recovery/node_parts.h"

namespace stele::server {

LinkMonitor::LinkMonitor(const Common* common, TaskLoop* peer_loop, Replica* replica,
                         PeerTransport* transport)
    : clock_(common->clock),
      election_timeout_(ElectionTimeout(common->options)),
      peer_loop_(*peer_loop),
      replica_(*replica),
      transport_(*transport),
      probes_(replica->identity().self, 2 * std::max(election_timeout_, absl::Seconds(1))) {}

void LinkMonitor::Tick() {
  const std::vector<raft::NodeId> peers = transport_.Peers();
  peer_loop_.RunAfter(peers.empty() ? absl::Seconds(1) : kLinkProbeInterval, [this] { Tick(); });
  if (peers.empty()) return replica_.set_peer_fitness({.is_alone = true});
  const absl::Duration now = clock_.Now();
  if (const std::uint64_t count = replica_.facts().transfers;
      std::exchange(transfers_, count) != count) {
    resigned_until_ = now + absl::Minutes(5);
  }
  if (replica_.raft_loop().meters().wal_job.Pending(now) > election_timeout_) {
    slow_until_ = now + absl::Seconds(30);
  }
  Fitness own = replica_.fitness();
  own.is_quick = own.is_quick && now >= slow_until_;
  own.has_resigned = now < resigned_until_;
  LinkProbes::Round round = probes_.NextRound(peers, own, now);
  replica_.set_peer_fitness(std::move(round.fitness));
  for (auto& [peer, probe] : round.probes) transport_.SendProbe(peer, std::move(probe));
  replica_.raft_loop().PostForLater(
      LinksInput{std::make_shared<const LinkMap>(std::move(round.links))});
}

}  // namespace stele::server
