#include "src/server/replication/leader_choice.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <vector>

namespace stele::server {
namespace {

constexpr std::array kTransferReasons = {TransferReason::kLeaves,     TransferReason::kCannotServe,
                                         TransferReason::kNeverLeads, TransferReason::kSlowDisk,
                                         TransferReason::kBadLinks,   TransferReason::kSourceLost};

// Member 1 leads. Member 3 has a longer log than member 2, and the learner 4 has the longest.
struct Succession {
  Succession() {
    status.id = {1};
    status.last_entry.index = {5000};
    for (std::uint64_t id = 1; id <= 4; ++id) {
      status.peers.push_back({.id = {id},
                              .match_index = {id == 1 ? 5000 : 4990 + id},
                              .next_index = {},
                              .recently_active = true,
                              .lately_active = true,
                              .is_learner = id == 4});
      fitness.members[{id}] = {};
    }
  }
  raft::Status::Peer& Peer(std::uint64_t id) { return status.peers[id - 1]; }
  Fitness& Record(std::uint64_t id) { return fitness.members[{id}]; }
  void NeverLeads(std::uint64_t id) { fitness.never_leading.insert({id}); }

  raft::Status status;
  PeerFitness fitness;
  std::optional<std::set<raft::NodeId>> among;
};

TEST(LeaderChoiceTest, EachReasonHasItsSuccessor) {
  struct Case {
    const char* name;
    std::function<void(Succession&)> change;
    std::array<std::uint64_t, kTransferReasons.size()> successors;
  };
  const std::vector<Case> cases = {
      {"the voter with the longest log", [](auto&) {}, {3, 3, 3, 3, 3, 3}},
      {"it is silent", [](auto& s) { s.Peer(3).recently_active = false; }, {2, 2, 2, 2, 2, 2}},
      {"its link is lost", [](auto& s) { s.Peer(3).is_unreachable = true; }, {2, 2, 2, 2, 2, 2}},
      {"only a learner is left",
       [](auto& s) { s.Peer(2).is_unreachable = s.Peer(3).is_unreachable = true; },
       {0, 0, 0, 0, 0, 0}},
      {"equal logs, and a newer heartbeat",
       [](auto& s) {
         s.Peer(2).match_index = s.Peer(3).match_index;
         s.Peer(3).acked_round = 9;
       },
       {3, 3, 3, 3, 3, 3}},
      {"it never leads", [](auto& s) { s.NeverLeads(3); }, {2, 2, 2, 2, 2, 2}},
      {"the other has yet to respond in this round",
       [](auto& s) {
         s.NeverLeads(3);
         s.Peer(2).recently_active = false;
       },
       {0, 0, 0, 0, 0, 0}},
      {"the other is down",
       [](auto& s) {
         s.NeverLeads(3);
         s.Peer(2).recently_active = s.Peer(2).lately_active = false;
       },
       {3, 3, 0, 0, 0, 0}},
      {"the other is out of service",
       [](auto& s) {
         s.NeverLeads(3);
         s.Record(2) = {.counts = false, .is_quick = false};
       },
       {2, 3, 2, 2, 0, 2}},
      {"it has just resigned",
       [](auto& s) { s.Record(3).has_resigned = true; },
       {3, 3, 3, 3, 2, 3}},
      {"both are far behind",
       [](auto& s) { s.status.last_entry.index = {9000}; },
       {3, 3, 0, 3, 3, 3}},
      {"only the other lacks the problem",
       [](auto& s) { s.among = std::set{raft::NodeId{2}}; },
       {2, 2, 2, 2, 2, 2}},
  };
  for (const Case& each : cases) {
    Succession scene;
    each.change(scene);
    for (std::size_t i = 0; i < kTransferReasons.size(); ++i) {
      EXPECT_EQ(ChooseLeader(kTransferReasons[i], scene.status, scene.fitness, scene.among).value,
                each.successors[i])
          << each.name << ", reason " << i;
    }
  }
}

}  // namespace
}  // namespace stele::server
