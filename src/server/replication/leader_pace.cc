#include "src/server/replication/leader_pace.h"

#include <algorithm>

#include "src/raft/check.h"

namespace stele::server {
namespace {

// In election timeouts.
constexpr int kHarmlessLag = 5;  // the followers commit without the leader meanwhile
constexpr int kHungLag = 7;
constexpr int kHungApply = 10;
constexpr int kBlockedApply = 3;  // it is known to wait for the disk, and not to be busy
constexpr int kFastFor = 30;      // of a successor, so that leadership does not move back and forth
constexpr int kRetryAfter = 3;

// Longer than the 10 s over which round trips are averaged, so that one bad moment moves nothing.
constexpr absl::Duration kFasterFor = absl::Seconds(12);
constexpr absl::Duration kReachesMoreFor = absl::Seconds(2);

}  // namespace

absl::Duration LeaderPace::LagOf(raft::Index index, absl::Duration now) const {
  const auto first =
      std::partition_point(samples_.begin(), samples_.end(),
                           [index](const Sample& sample) { return sample.last_index <= index; });
  return first == samples_.end() ? absl::ZeroDuration() : now - first->time;
}

void LeaderPace::Record(absl::Duration now, const raft::Status& status) {
  if (samples_.empty() || samples_.back().last_index < status.last_entry.index) {
    samples_.push_back({now, status.last_entry.index});
  }
  while (samples_.size() > 1 && now - samples_[1].time > kFastFor * timeout_) samples_.pop_front();
  for (const raft::Status::Peer& peer : status.peers) {
    const absl::Duration lag = LagOf(peer.match_index, now);
    if (lag > timeout_ / 2) last_slow_at_[peer.id] = now;
    // A member can be ready for a moment while its link is still full of later entries.
    if (std::exchange(matched_[peer.id], peer.match_index) == peer.match_index) continue;
    if (lag > timeout_) {
      behind_.insert(peer.id);
    } else {
      behind_.erase(peer.id);
    }
  }
  if (status.applied_index != applied_) {
    applied_ = status.applied_index;
    applied_at_ = now;
  }
}

bool LeaderPace::NeedsStalledDisk(absl::Duration now, const raft::Status& status,
                                  const std::vector<raft::NodeId>& voters) const {
  const absl::Duration lag_max = LagOf(status.hard_state.commit, now) + timeout_;
  std::size_t keeping_up = voters.size();
  bool has_stalled_disk = false;
  for (const raft::Status::Peer& peer : status.peers) {
    if (!std::ranges::contains(voters, peer.id) || LagOf(peer.match_index, now) <= lag_max) {
      continue;
    }
    --keeping_up;
    has_stalled_disk |= peer.lately_active;
  }
  return has_stalled_disk && 2 * keeping_up <= voters.size();
}

void LeaderPace::ChooseByLinks(absl::Duration now, const raft::Status& status,
                               const PeerFitness& fitness, const LinkMap& links, Verdict* verdict) {
  const auto before = std::exchange(better_since_, {});
  if (!status.conf_state.voters_outgoing.empty()) return;
  // A snapshot slows the leader's links, and a successor would send it again from its start.
  if (std::ranges::contains(status.peers, raft::ProgressState::kSnapshot,
                            &raft::Status::Peer::progress)) {
    return;
  }
  for (const raft::Status::Peer& peer : status.peers) {
    if (peer.id == status.id || !IsFitToLead(TransferReason::kBadLinks, fitness, peer.id)) continue;
    const LinkGain gain = GainOfMove(links, status.conf_state.voters, status.id, peer.id, behind_);
    const bool is_only_faster = gain.kind == LinkGain::Kind::kFaster;
    if (gain.kind == LinkGain::Kind::kNone || (is_only_faster && status.was_chosen)) continue;
    const std::pair key(peer.id, gain.kind);
    const absl::Duration since = better_since_[key] = before.contains(key) ? before.at(key) : now;
    // Proposals wait until the successor has the whole log.
    if (now - since < (is_only_faster ? kFasterFor : kReachesMoreFor) || gain < verdict->gain ||
        LagOf(peer.match_index, now) > timeout_ ||
        ChooseLeader(TransferReason::kBadLinks, status, fitness, std::set{peer.id}) != peer.id) {
      continue;
    }
    verdict->successor = peer.id;
    verdict->gain = gain;
  }
  if (verdict->successor != raft::kNoNode) next_attempt_at_ = now + 2 * kRetryAfter * timeout_;
}

LeaderPace::Verdict LeaderPace::Observe(absl::Duration now, const raft::Status& status,
                                        bool has_backlog, const PeerFitness& fitness,
                                        bool apply_is_blocked, const LinkMap& links) {
  Record(now, status);
  const absl::Duration stall = std::min(now - applied_at_, LagOf(applied_, now));
  Verdict verdict{.successor = raft::kNoNode, .is_stalled = stall > timeout_};
  const auto self = std::ranges::find(status.peers, status.id, &raft::Status::Peer::id);
  if (self == status.peers.end() || now < next_attempt_at_) return verdict;

  const absl::Duration lag = LagOf(self->match_index, now);
  const bool holds_clients_up = lag > timeout_ && (verdict.is_stalled || has_backlog);
  const absl::Duration stall_max = (apply_is_blocked ? kBlockedApply : kHungApply) * timeout_;
  const bool is_urgent = holds_clients_up || lag > kHungLag * timeout_ ||
                         (stall > stall_max && applied_ < status.hard_state.commit);
  if (!is_urgent && lag <= kHarmlessLag * timeout_) {
    ChooseByLinks(now, status, fitness, links, &verdict);
    return verdict;
  }
  better_since_.clear();
  // A successor needs synced votes. Without them there would be no leader for reads and renewals.
  const auto syncing = std::ranges::count_if(status.peers, [&](const raft::Status::Peer& peer) {
    return !peer.is_learner && LagOf(peer.match_index, now) <= std::max(timeout_, lag / 2);
  });
  if (2 * syncing <= std::ssize(status.conf_state.voters)) return verdict;

  const absl::Duration fast_since =
      now - (is_urgent ? std::max(lag, timeout_) : kFastFor * timeout_);
  std::set<raft::NodeId> fast;
  for (const raft::Status::Peer& peer : status.peers) {
    const auto slow = last_slow_at_.find(peer.id);
    const bool is_fast = slow == last_slow_at_.end() || slow->second < fast_since;
    if (is_fast && peer.match_index.value > 0) fast.insert(peer.id);
  }
  verdict.successor = ChooseLeader(TransferReason::kSlowDisk, status, fitness, fast);
  if (verdict.successor != raft::kNoNode) next_attempt_at_ = now + kRetryAfter * timeout_;
  return verdict;
}

void LeaderPace::CheckInvariants() const {
  if (samples_.size() > 1) {
    const Sample& before = samples_[samples_.size() - 2];
    STELE_CHECK(before.time <= samples_.back().time &&
                before.last_index < samples_.back().last_index);
  }
  for (const raft::NodeId id : behind_) STELE_CHECK(matched_.contains(id));
}

}  // namespace stele::server
