#include "src/server/replication/link_choice.h"

#include <algorithm>
#include <numeric>

#include "src/server/runtime/mutation.h"

namespace stele::server {
namespace {

// To the voters that a member reaches, itself included.
class RoundTrips {
 public:
  void Add(absl::Duration time) { times_.insert(std::ranges::upper_bound(times_, time), time); }
  std::size_t reached() const { return times_.size(); }

  absl::Duration ToQuorum(std::size_t voters) const {
    return voters / 2 < times_.size() ? times_[voters / 2] : absl::InfiniteDuration();
  }
  // A write goes from its member to the leader, and from there to a quorum.
  absl::Duration WriteOfMajority(std::size_t voters) const { return 2 * ToQuorum(voters); }
  absl::Duration MeanWrite(std::size_t voters) const {
    return std::reduce(times_.begin(), times_.end()) / std::ssize(times_) + ToQuorum(voters);
  }

 private:
  std::vector<absl::Duration> times_ = {absl::ZeroDuration()};  // ascending
};

const LinkQuality* FindLink(const LinkMap& map, raft::NodeId from, raft::NodeId to) {
  const auto member = map.find(from);
  if (member == map.end()) return nullptr;
  const auto link = member->second.find(to);
  return link == member->second.end() ? nullptr : &link->second;
}

}  // namespace

LinkGain GainOfMove(const LinkMap& map, const std::vector<raft::NodeId>& voters,
                    raft::NodeId leader, raft::NodeId candidate,
                    const std::set<raft::NodeId>& behind) {
  constexpr absl::Duration kSavedMin = absl::Milliseconds(10);
  const LinkQuality* const between = FindLink(map, leader, candidate);
  if (between == nullptr || !map.contains(candidate)) return {};
  // The candidate at its worst must beat the leader as it usually is, so that chance moves nothing.
  RoundTrips now;
  RoundTrips then;
  for (const raft::NodeId voter : voters) {
    const LinkQuality* const current = FindLink(map, leader, voter);
    if (current != nullptr) now.Add(current->usual);
    const LinkQuality* const link = FindLink(map, candidate, voter);
    if (link == nullptr || !link->is_steady) continue;
    // What a member that is behind receives can fill its link, which then seems cut.
    const bool is_unreached = current == nullptr && voter != leader;
    const bool is_behind = link->is_to_laggard || behind.contains(voter);
    if (is_unreached && is_behind && !Planted(Mutation::kMovesAgain)) continue;
    then.Add(voter == leader ? between->usual : link->worst);
  }
  if (2 * now.reached() <= voters.size() || then.reached() < now.reached()) return {};
  const absl::Duration saved =
      now.WriteOfMajority(voters.size()) - then.WriteOfMajority(voters.size());
  if (then.reached() > now.reached()) return {LinkGain::Kind::kReachesMore, saved};
  if (saved < kSavedMin || now.MeanWrite(voters.size()) < 2 * then.MeanWrite(voters.size())) {
    return {};
  }
  return {LinkGain::Kind::kFaster, saved};
}

absl::Duration ReadRoundSpacing(const LinkMap& map, const std::vector<raft::NodeId>& voters,
                                raft::NodeId leader, raft::NodeId self) {
  RoundTrips trips;
  for (const raft::NodeId voter : voters) {
    if (const LinkQuality* link = FindLink(map, self, voter)) trips.Add(link->least);
  }
  const LinkQuality* const to_leader = FindLink(map, self, leader);
  const absl::Duration round =
      to_leader == nullptr ? trips.ToQuorum(voters.size()) : to_leader->least;
  return round < absl::Milliseconds(1) ? absl::InfiniteDuration()
                                       : std::max(round / 8, absl::Microseconds(500));
}

}  // namespace stele::server
