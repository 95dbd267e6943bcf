// Three supervisors and their keepers compete for one queue in virtual time, under seeded faults.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <map>
#include <random>
#include <utility>

#include "src/stele/supervisor/decisions.h"

namespace stele::supervisor {
namespace {

using stele::fence::Countdown;

constexpr int64_t kTickMs = 100;
constexpr int64_t kTtlMs = 3000;

struct Candidate {
  std::optional<Decisions> decisions;  // none: the supervisor is dead
  Facts facts = {};
  Countdown keeper{{}};
  bool wants_claim = false;
  bool ignores_term = false;
  int lease = 0;
  int64_t cut_until = 0;
  int64_t stopped_until = 0;

  bool runs() const { return facts.tree.state != TreeState::kGone; }
};

class Contest {
 public:
  // The keeper acts `lateness` after its deadlines.
  Contest(unsigned seed, int64_t lateness) : random_(seed), lateness_(lateness) {}

  void Run(int ticks, bool has_faults) {
    for (int tick = 0; tick < ticks; ++tick, now_ += kTickMs) {
      std::erase_if(queue_, [this](const auto& lease) { return lease.second <= now_; });
      for (Candidate& each : candidates_) {
        if (OneIn(20)) each.facts.precondition = Health::kHealthy;
        if (has_faults && OneIn(each.runs() ? 15 : 100)) Disturb(each);
        Keep(each);
        if (now_ >= each.stopped_until) Supervise(each);
        overlaps_ += Running() > 1 ? 1 : 0;
      }
    }
  }

  int64_t Running() const { return std::ranges::count_if(candidates_, &Candidate::runs); }
  int overlaps() const { return overlaps_; }
  int starts() const { return starts_; }

 private:
  bool OneIn(unsigned count) { return random_() % count == 0; }

  void Disturb(Candidate& each) {
    const int64_t end = now_ + static_cast<int64_t>(random_() % (2 * kTtlMs));
    const auto fault = random_() % 6;
    if (fault == 0) each.cut_until = end;
    if (fault == 1) each.stopped_until = end;
    if (fault == 2) each.decisions.reset();
    if (fault == 3) each.facts.signal = std::array{SIGTERM, SIGINT, SIGHUP}[random_() % 3];
    if (fault == 4) each.facts.precondition = Health::kFailing;
    if (fault == 5 && each.runs()) each.facts.tree.state = TreeState::kLeftovers;
  }

  static void Hit(Candidate& each, int signal, TreeState result) {
    if (each.runs() && (signal == SIGKILL || (signal == SIGTERM && !each.ignores_term))) {
      each.facts.tree.state = result;
    }
  }

  void Keep(Candidate& each) const {
    if (!each.runs()) return;
    const Countdown::Step step = each.keeper.Advance(now_ - lateness_);
    if (step == Countdown::Step::kWait) return;
    each.facts.tree.is_fenced = true;
    Hit(each, step == Countdown::Step::kKill ? SIGKILL : SIGTERM, TreeState::kGone);
  }

  void TalkToStore(Candidate& each) {
    ClaimFacts& claim = each.facts.claim;
    const bool is_connected = now_ >= each.cut_until;
    if (!each.wants_claim) {
      if (is_connected) queue_.erase(each.lease);
      each.lease = 0;
      claim = {};
    } else if (is_connected && claim.state != ClaimState::kLost) {
      if (each.lease == 0) queue_[each.lease = ++leases_] = 0;
      claim.state = ClaimState::kLost;
      if (!queue_.contains(each.lease)) return;
      queue_[each.lease] = now_ + kTtlMs;
      claim = {queue_.begin()->first == each.lease ? ClaimState::kHeld : ClaimState::kPending,
               absl::Milliseconds(now_ + kTtlMs), absl::Milliseconds(kTtlMs)};
    }
  }

  void Supervise(Candidate& each) {
    if (!each.decisions) {
      if (each.runs()) return;
      each = {Decisions({.role = OneIn(2) ? Role::kLock : Role::kElect, .repeats = OneIn(2)})};
      return;
    }
    each.facts.now = absl::Milliseconds(now_);
    const Orders orders = each.decisions->Step(each.facts);
    each.facts.signal = 0;
    each.keeper.Move(orders.deadline);
    Hit(each, orders.program_signal, TreeState::kLeftovers);
    Hit(each, orders.tree_signal, TreeState::kGone);
    if (orders.starts) {
      EXPECT_FALSE(each.runs());
      EXPECT_EQ(each.facts.precondition, Health::kHealthy);
      each.facts.tree = {TreeState::kRunning};
      each.keeper = Countdown(orders.deadline);
      each.ignores_term = OneIn(2);
      ++starts_;
    }
    if (orders.exits) each.decisions.reset();
    each.wants_claim = orders.wants_claim;
    if (each.wants_claim && each.lease == 0) each.facts.claim.state = ClaimState::kPending;
    if (!OneIn(3)) TalkToStore(each);
  }

  std::mt19937 random_;
  const int64_t lateness_;
  int64_t now_ = 0;
  std::map<int, int64_t> queue_;  // when each lease expires
  int leases_ = 0;
  std::array<Candidate, 3> candidates_;
  int overlaps_ = 0;
  int starts_ = 0;
};

TEST(SupervisorSimulationTest, TreesNeverOverlapAndOneRunsInTheEnd) {
  int starts = 0;
  for (unsigned seed = 0; seed < 200; ++seed) {
    Contest contest(seed, kTickMs);
    contest.Run(1000, /*has_faults=*/true);
    contest.Run(300, /*has_faults=*/false);
    ASSERT_EQ(contest.overlaps(), 0) << "seed " << seed;
    ASSERT_EQ(contest.Running(), 1) << "seed " << seed;
    starts += contest.starts();
  }
  EXPECT_GT(starts, 2000);
}

TEST(SupervisorSimulationTest, ItFindsAKeeperThatIsLate) {
  Contest contest(1, kTtlMs / 3);
  contest.Run(10'000, /*has_faults=*/true);
  EXPECT_GT(contest.overlaps(), 0);
}

}  // namespace
}  // namespace stele::supervisor
