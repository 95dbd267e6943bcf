// The probes and the leader's decision together, on modelled links.
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <random>

#include "src/server/peer/link_probes.h"
#include "src/server/replication/leader_pace.h"

namespace stele::server {
namespace {

// Member 1 leads.
class ModelledLinks {
 public:
  // One way, in milliseconds; negative if the link is cut.
  using Delay = std::function<int(std::uint64_t from, std::uint64_t to)>;

  explicit ModelledLinks(std::uint64_t voters) {
    status.id = {1};
    for (std::uint64_t id = 1; id <= voters; ++id) {
      status.conf_state.voters.push_back({id});
      status.peers.emplace_back().id = {id};
      status.peers.back().recently_active = true;
      probes_.try_emplace({id}, raft::NodeId{id}, absl::Seconds(2));
    }
    Run(10, [](auto, auto) { return 0; });
  }

  // Returns the successor as soon as there is one, or 0.
  std::uint64_t Run(int seconds, const Delay& delay) {
    for (const absl::Duration end = now_ + absl::Seconds(seconds); now_ < end;) {
      now_ += kLinkProbeInterval;
      LinkProbes::Round round = Exchange(delay);
      round.fitness.never_leading = {raft::NodeId{never_leads}};
      const auto verdict = pace_.Observe(now_, status, false, round.fitness, false, round.links);
      if (verdict.successor != raft::kNoNode) return verdict.successor.value;
    }
    return 0;
  }

  raft::Status status;
  std::map<std::uint64_t, Fitness> own;
  std::uint64_t never_leads = 0;

 private:
  LinkProbes::Round Exchange(const Delay& delay) {
    for (; !sent_.empty() && sent_.begin()->first <= now_; sent_.erase(sent_.begin())) {
      const auto& [from, to, probe] = sent_.begin()->second;
      probes_.at(to).OnProbe(from, probe, ClockOf(to, sent_.begin()->first));
    }
    LinkProbes::Round of_leader;
    for (auto& [id, probes] : probes_) {
      std::vector<raft::NodeId> peers = status.conf_state.voters;
      std::erase(peers, id);
      const LinkProbes::Round round = probes.NextRound(peers, own[id.value], ClockOf(id, now_));
      if (id == status.id) of_leader = round;
      for (const auto& [to, probe] : round.probes) {
        const int ms = delay(id.value, to.value);
        if (ms >= 0) sent_.insert({now_ + absl::Milliseconds(ms), {id, to, probe}});
      }
    }
    return of_leader;
  }
  static absl::Duration ClockOf(raft::NodeId id, absl::Duration time) {
    return time + absl::Hours(id.value);
  }

  absl::Duration now_;
  LeaderPace pace_{absl::Seconds(1)};
  std::map<raft::NodeId, LinkProbes> probes_;
  std::multimap<absl::Duration, std::tuple<raft::NodeId, raft::NodeId, stelepb::LinkProbe>> sent_;
};

ModelledLinks::Delay LinksOf(std::uint64_t member, int ms) {
  return [=](auto from, auto to) { return from == member || to == member ? ms : 0; };
}

ModelledLinks::Delay FromLeaderToSecond(int ms) {
  return [=](auto from, auto to) { return from == 1 && to == 2 ? ms : 0; };
}

TEST(LinkChoiceTest, MovesForALargeAndLastingGain) {
  for (const std::uint64_t voters : {3U, 5U}) {
    EXPECT_NE(ModelledLinks(voters).Run(20, LinksOf(1, 100)), 0U);
    EXPECT_EQ(ModelledLinks(voters).Run(60, FromLeaderToSecond(200)), 0U) << "a minority gains";
    EXPECT_GE(ModelledLinks(voters).Run(6, FromLeaderToSecond(-1)), 3U);
    EXPECT_EQ(ModelledLinks(voters).Run(60, LinksOf(1, 2)), 0U);
    EXPECT_EQ(ModelledLinks(voters).Run(60, LinksOf(2, 100)), 0U);
    EXPECT_EQ(ModelledLinks(voters).Run(60, LinksOf(2, -1)), 0U);
    ModelledLinks links(voters);
    EXPECT_EQ(links.Run(2, LinksOf(1, 200)) + links.Run(60, LinksOf(1, 0)), 0U);
  }
}

TEST(LinkChoiceTest, RespectsTheOperatorAndTheCandidate) {
  const std::function<void(ModelledLinks&)> obstacles[] = {
      [](auto& links) { links.status.was_chosen = true; },
      [](auto& links) { links.own[3].has_resigned = true; },
      [](auto& links) { links.own[3].is_quick = false; },
      [](auto& links) { links.never_leads = 3; }};
  for (int i = 0; i < 4; ++i) {
    ModelledLinks links(3);
    obstacles[i](links);
    links.own[2].is_quick = false;
    EXPECT_EQ(links.Run(40, LinksOf(1, 100)), 0U) << i;
    EXPECT_EQ(links.Run(10, FromLeaderToSecond(-1)), i == 0 ? 3U : 0U) << i;
  }
}

TEST(LinkChoiceTest, DoesNotMoveBackForAVoterWhoseLinksAreAllBad) {
  ModelledLinks links(3);
  links.own[3].has_resigned = true;
  EXPECT_EQ(links.Run(20, LinksOf(2, 150)), 0U);
  const auto stalled = [](auto from, auto to) {
    return LinksOf(2, from == 1 ? -1 : 150)(from, to);
  };
  EXPECT_EQ(links.Run(20, stalled), 0U);
  links.own[3].has_resigned = false;
  EXPECT_EQ(links.Run(5, stalled), 3U);
}

TEST(LinkChoiceTest, DoesNotMoveForAMemberThatCatchesUp) {
  ModelledLinks by_log(3);
  by_log.own[2].counts = false;
  EXPECT_EQ(by_log.Run(60, FromLeaderToSecond(-1)), 0U);
  ModelledLinks by_snapshot(3);
  by_snapshot.status.peers[1].progress = raft::ProgressState::kSnapshot;
  EXPECT_EQ(by_snapshot.Run(60, LinksOf(1, 100)), 0U);
}

TEST(LinkChoiceTest, TellsLossyLinksFromChance) {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::mt19937 random(seed);
    const auto lossy = [&random](unsigned one_in) { return random() % one_in == 0 ? 200 : 0; };
    const auto at_leader = [&](auto from, auto to) { return LinksOf(1, lossy(10))(from, to); };
    EXPECT_NE(ModelledLinks(3).Run(30, at_leader), 0U) << seed;
    EXPECT_EQ(ModelledLinks(3).Run(600, [&](auto, auto) { return lossy(5 + seed); }), 0U) << seed;
  }
}

}  // namespace
}  // namespace stele::server
