// Makes and reads the probes with which members measure their links. It has no clock and sends
// nothing itself. Any thread.
#pragma once

#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "proto/peer.pb.h"
#include "src/base/invariants.h"
#include "src/server/replication/link_choice.h"
#include "src/server/rpc/fitness.h"

namespace stele::server {

inline constexpr absl::Duration kLinkProbeInterval = absl::Milliseconds(250);

class LinkProbes {
 public:
  // A link without a response for `cut_after` counts as cut.
  LinkProbes(raft::NodeId self, absl::Duration cut_after) : self_(self), cut_after_(cut_after) {}

  void OnProbe(raft::NodeId from, const stelepb::LinkProbe& probe, absl::Duration now);

  struct Round {
    LinkMap links;
    PeerFitness fitness;
    std::map<raft::NodeId, stelepb::LinkProbe> probes;  // to send
  };
  // Once in each interval. It forgets all but `peers`.
  Round NextRound(const std::vector<raft::NodeId>& peers, const Fitness& fitness,
                  absl::Duration now);

 private:
  // Values, each after the time at which it was taken.
  using Series = std::deque<std::pair<absl::Duration, absl::Duration>>;
  struct Peer {
    std::optional<absl::Duration> clock_offset;  // by its oldest probe without an echo
    Series round_trips;
    Series peaks;  // the means that no later one has exceeded
    absl::Duration works_since;
    MemberLinks report;
    Fitness fitness;
    absl::Duration ready_at = -absl::InfiniteDuration();  // since the link has worked
    absl::Duration heard_at = -absl::InfiniteDuration();
  };

  bool Works(const Peer& peer, absl::Duration now) const;
  static LinkQuality Measure(Peer* peer, absl::Duration now);

  const raft::NodeId self_;
  const absl::Duration cut_after_;
  mutable std::mutex mutex_;
  std::map<raft::NodeId, Peer> peers_;  // guarded by mutex_

  // The member is not its own peer. A peer's round trips span no more than their window, and its
  // first peak is the highest.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
