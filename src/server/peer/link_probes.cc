#include "src/server/peer/link_probes.h"

#include <algorithm>
#include <numeric>

#include "src/raft/check.h"

namespace stele::server {
namespace {

constexpr absl::Duration kMeanOver = absl::Seconds(10);
constexpr absl::Duration kWorstOver = absl::Minutes(1);
// After an outage, the connections to a member return seconds apart.
constexpr absl::Duration kSteadyAfter = absl::Seconds(5);
// A longer one measures a pause of a process.
constexpr absl::Duration kProbeTimeMax = absl::Seconds(1);
constexpr std::ptrdiff_t kSlowestIgnored = 2;

}  // namespace

bool LinkProbes::Works(const Peer& peer, absl::Duration now) const {
  return !peer.round_trips.empty() && now - peer.round_trips.back().first < cut_after_;
}

void LinkProbes::OnProbe(raft::NodeId from, const stelepb::LinkProbe& probe, absl::Duration now) {
  const std::lock_guard lock(mutex_);
  const auto found = peers_.find(from);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  // Of probes that arrive together, the first has waited for a retransmission.
  if (!peer.clock_offset) peer.clock_offset = absl::Microseconds(probe.sent_us()) - now;
  const stelepb::LinkProbe::Readiness& told = probe.readiness();
  peer.fitness = {told.counts(), told.is_behind(), told.has_room(), probe.is_fit(),
                  probe.has_resigned()};
  peer.report.clear();
  peer.heard_at = now;
  for (const stelepb::LinkProbe::Link& link : probe.links()) {
    peer.report[{link.member_id()}] = {absl::Microseconds(link.usual_us()),
                                       absl::Microseconds(link.worst_us()),
                                       link.is_steady(),
                                       {},
                                       link.is_to_laggard()};
  }
  if (!probe.has_echo_us()) return;
  if (!Works(peer, now)) {
    peer.works_since = now;
    peer.ready_at = -absl::InfiniteDuration();
  }
  if (peer.fitness.counts) peer.ready_at = now;
  peer.round_trips.emplace_back(now, std::clamp(now - absl::Microseconds(probe.echo_us()),
                                                absl::ZeroDuration(), kProbeTimeMax));
  while (now - peer.round_trips.front().first > kMeanOver) peer.round_trips.pop_front();
}

LinkQuality LinkProbes::Measure(Peer* peer, absl::Duration now) {
  std::vector<absl::Duration> times;
  absl::Duration least = peer->round_trips.back().second;
  for (const auto& [taken_at, time] : peer->round_trips) {
    times.push_back(time);
    if (now - taken_at <= absl::Seconds(1)) least = std::min(least, time);
  }
  std::ranges::sort(times);
  const auto mean_of_first = [&times](std::ptrdiff_t count) {
    return std::reduce(times.begin(), times.begin() + count) / count;
  };
  const absl::Duration mean = mean_of_first(std::ssize(times));
  const bool is_steady = now - peer->works_since >= kSteadyAfter;
  Series& peaks = peer->peaks;
  std::erase_if(peaks, [&](const auto& peak) {
    return now - peak.first > kWorstOver || (is_steady && peak.second <= mean);
  });
  if (is_steady) peaks.emplace_back(now, mean);
  return {.usual = mean_of_first(std::max<std::ptrdiff_t>(std::ssize(times) - kSlowestIgnored, 1)),
          .worst = is_steady ? peaks.front().second : mean,
          .is_steady = is_steady,
          .least = least};
}

LinkProbes::Round LinkProbes::NextRound(const std::vector<raft::NodeId>& peers,
                                        const Fitness& fitness, absl::Duration now) {
  const std::lock_guard lock(mutex_);
  std::erase_if(peers_,
                [&peers](const auto& peer) { return !std::ranges::contains(peers, peer.first); });
  Round round;
  MemberLinks own;
  stelepb::LinkProbe probe;
  probe.set_sent_us(absl::ToInt64Microseconds(now));
  probe.set_is_fit(fitness.is_quick);
  probe.set_has_resigned(fitness.has_resigned);
  probe.mutable_readiness()->set_counts(fitness.counts);
  probe.mutable_readiness()->set_is_behind(fitness.is_behind);
  probe.mutable_readiness()->set_has_room(fitness.has_room);
  for (const raft::NodeId id : peers) {
    Peer& peer = peers_[id];
    if (now - peer.heard_at < cut_after_) round.fitness.members[id] = peer.fitness;
    if (!Works(peer, now)) continue;
    round.links[id] = peer.report;
    const LinkQuality& quality = own[id] = Measure(&peer, now);
    stelepb::LinkProbe::Link& link = *probe.add_links();
    link.set_member_id(id.value);
    link.set_usual_us(absl::ToInt64Microseconds(quality.usual));
    link.set_worst_us(absl::ToInt64Microseconds(quality.worst));
    link.set_is_steady(quality.is_steady);
    // The leader needs time to act on a cut that has made the member unready, and begins only when
    // this link is steady.
    const bool is_new = now - peer.works_since < kSteadyAfter + 2 * cut_after_;
    link.set_is_to_laggard(peer.ready_at < (is_new ? peer.works_since : now - cut_after_));
  }
  round.links[self_] = std::move(own);
  for (auto& [id, peer] : peers_) {
    stelepb::LinkProbe& sent = round.probes[id] = probe;
    if (const auto offset = std::exchange(peer.clock_offset, std::nullopt)) {
      sent.set_echo_us(absl::ToInt64Microseconds(now + *offset));
    }
  }
  return round;
}

void LinkProbes::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK(!peers_.contains(self_));
  for (const auto& [id, peer] : peers_) {
    const Series& trips = peer.round_trips;
    STELE_CHECK_IMPLIES(!trips.empty(), trips.back().first - trips.front().first <= kMeanOver);
    STELE_CHECK_IMPLIES(peer.peaks.size() > 1,
                        peer.peaks.front().second > peer.peaks.back().second);
  }
}

}  // namespace stele::server
