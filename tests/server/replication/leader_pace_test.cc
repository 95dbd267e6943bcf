#include "src/server/replication/leader_pace.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>

#include "gtest/gtest.h"

namespace stele::server {
namespace {

// Member 1 leads, and appends one entry per step of 100 ms. A disk says up to which entry it has
// synced at a step.
using SyncedAt = std::function<int(int step)>;

int FastDisk(int step) { return step; }
SyncedAt SyncsIn(int steps) {
  return [steps](int step) { return std::max(1, (step / steps - 1) * steps); };
}
SyncedAt HangsAt(int from, int steps = 1000) {
  return [=](int step) { return step > from && step < from + steps ? from : step; };
}

struct PaceCase {
  const char* name;
  std::array<SyncedAt, 3> disks;
  std::uint64_t successor;
  int step = 0;  // of the transfer
  SyncedAt apply = FastDisk;
  std::uint64_t never_leads = 0;
  bool has_backlog = false;
  std::uint64_t unreachable = 0;
};

raft::Index IndexOfStep(int step) { return {static_cast<std::uint64_t>(step)}; }

raft::Status StatusAt(const PaceCase& each, int step) {
  raft::Status status;
  status.id = {1};
  status.conf_state.voters = {{1}, {2}, {3}};
  status.last_entry.index = IndexOfStep(step);
  std::array<raft::Index, 3> matches;
  for (std::size_t i = 0; i < matches.size(); ++i) {
    raft::Status::Peer& peer = status.peers.emplace_back();
    peer.id = {i + 1};
    peer.match_index = matches[i] = IndexOfStep(each.disks[i](step));
    peer.recently_active = peer.lately_active = true;
    peer.is_unreachable = peer.id.value == each.unreachable;
  }
  std::sort(matches.begin(), matches.end());
  status.hard_state.commit = matches[1];
  status.applied_index = std::min(matches[1], IndexOfStep(each.apply(step)));
  return status;
}

TEST(LeaderPaceTest, TransfersOnlyWhenThatHelps) {
  const PaceCase cases[] = {
      {"slow, but it keeps up", {SyncsIn(15), FastDisk, FastDisk}, 0},
      {"a short stall", {HangsAt(100, 40), FastDisk, FastDisk}, 0},
      {"all are slow", {SyncsIn(40), SyncsIn(15), SyncsIn(15)}, 0},
      {"all hang", {HangsAt(100), HangsAt(100), HangsAt(100)}, 0},
      {"a majority hangs", {HangsAt(100), HangsAt(100), FastDisk}, 0},
      {"stalls take turns", {HangsAt(300, 60), HangsAt(100, 60), HangsAt(200, 60)}, 0},
      {"it hangs", {HangsAt(100), FastDisk, FastDisk}, 2, 152},
      {"it hangs after the others stalled",
       {HangsAt(300), HangsAt(100, 60), HangsAt(200, 60)},
       2,
       372},
      {"one follower is slow", {HangsAt(100), SyncsIn(5), FastDisk}, 3, 152},
      {"one follower never leads", {HangsAt(100), FastDisk, FastDisk}, 3, 152, FastDisk, 2},
      {"apply hangs with it", {HangsAt(100), FastDisk, FastDisk}, 2, 112, HangsAt(100)},
      {"only apply hangs", {FastDisk, FastDisk, FastDisk}, 2, 202, HangsAt(100)},
      {"the bound is near", {HangsAt(100), FastDisk, FastDisk}, 2, 112, FastDisk, 0, true},
      {"one follower is lost", {HangsAt(100), FastDisk, FastDisk}, 3, 152, FastDisk, 0, false, 2},
  };
  for (const PaceCase& each : cases) {
    LeaderPace pace(absl::Seconds(1));
    const PeerFitness fitness = {.never_leading = {raft::NodeId{each.never_leads}}};
    LeaderPace::Verdict verdict;
    int step = 0;
    while (verdict.successor == raft::kNoNode && ++step < 900) {
      verdict = pace.Observe(step * absl::Milliseconds(100), StatusAt(each, step), each.has_backlog,
                             fitness);
    }
    EXPECT_EQ(verdict.successor.value, each.successor) << each.name;
    EXPECT_EQ(step % 900, each.step) << each.name;
  }
}

TEST(LeaderPaceTest, ANewMajorityMustNotNeedAStalledDisk) {
  const auto needs = [](const std::array<SyncedAt, 3>& disks,
                        const std::vector<raft::NodeId>& voters) {
    LeaderPace pace(absl::Seconds(1));
    raft::Status status;
    for (int step = 1; step <= 130; ++step) {
      status = StatusAt({"", disks, 0}, step);
      pace.Observe(step * absl::Milliseconds(100), status, false, {});
    }
    return pace.NeedsStalledDisk(absl::Seconds(13), status, voters);
  };
  EXPECT_TRUE(needs({HangsAt(100), FastDisk, FastDisk}, {{1}, {2}}));
  EXPECT_TRUE(needs({FastDisk, HangsAt(100), FastDisk}, {{1}, {2}}));
  EXPECT_FALSE(needs({FastDisk, HangsAt(100), FastDisk}, {{1}, {3}}));
  EXPECT_FALSE(needs({FastDisk, HangsAt(100), FastDisk}, {{1}, {2}, {3}}));
  EXPECT_FALSE(needs({SyncsIn(15), SyncsIn(15), SyncsIn(15)}, {{1}, {2}}));
}

TEST(LeaderPaceTest, IsStalledWhileNothingCommits) {
  const PaceCase each{"", {FastDisk, HangsAt(100, 50), HangsAt(100)}, 0};
  LeaderPace pace(absl::Seconds(1));
  for (int step = 1; step < 200; ++step) {
    const LeaderPace::Verdict verdict =
        pace.Observe(step * absl::Milliseconds(100), StatusAt(each, step), false, {});
    EXPECT_EQ(verdict.is_stalled, step > 111 && step < 150) << step;
  }
}

}  // namespace
}  // namespace stele::server
