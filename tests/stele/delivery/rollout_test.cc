// The replicas of a rollout in virtual time, with stale views, lost writes and seeded crashes.
#include "src/stele/delivery/rollout.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "src/stele/delivery/rollout_store.h"

namespace stele::delivery {
namespace {

struct SimulatedReplica {
  std::string id;
  ReplicaDecisions decisions;
  RolloutView view;
  Configuration latest;
  std::string running = {};
  int settles_at = 0;
  bool is_on_trial = false;
  bool is_broken = false;  // with any configuration
};

// A configuration whose digest starts with "bad" fails everywhere.
class Replicas {
 public:
  explicit Replicas(unsigned seed) : random_(seed) {
    store_.cluster_id = 1;
    Change("first");
    for (int i = 0; i < 3; ++i) replicas_.push_back(NewReplica());
    EXPECT_TRUE(Settle().ok());
  }

  bool OneIn(unsigned count) { return random_() % count == 0; }
  void Change(const std::string& digest) {
    latest_ = {digest, latest_.revision + 1};
    allowed_.insert(digest);
  }
  void RepairWhatWasBad() { is_repaired_ = true; }
  void BreakOne() { replicas_[0].is_broken = true; }

  void RestartOne() {
    SimulatedReplica& replica = replicas_[random_() % replicas_.size()];
    expiries_.emplace(now_ + 20, replica.id);
    replica = NewReplica();
  }

  // All stop, and start again with this configuration in the store.
  void RestartAllWith(const std::string& digest) {
    store_.replicas.clear();
    if (digest != latest_.digest) allowed_.clear();
    Change(digest);
    for (SimulatedReplica& replica : replicas_) replica = NewReplica();
  }

  // Another cluster has all the records, also those on leases, and replicas of its own.
  void CopyStore(bool edits) {
    ++store_.cluster_id;
    allowed_.clear();
    Change(latest_.digest + (edits ? " edited" : ""));
    for (SimulatedReplica& replica : replicas_) {
      expiries_.emplace(now_ + 20, replica.id);
      replica = NewReplica();
    }
  }

  void Pass(absl::Duration time) {
    for (; time > absl::ZeroDuration(); time -= absl::Seconds(10)) {
      skipped_time_ += absl::Seconds(10);
      Tick();
    }
  }

  void Tick() {
    ++now_;
    while (const auto expired = expiries_.extract(now_)) store_.replicas.erase(expired.mapped());
    for (SimulatedReplica& replica : replicas_) Step(replica);
    EXPECT_LE(std::ranges::count(replicas_, true, &SimulatedReplica::is_on_trial), 1);
    EXPECT_FALSE(IsBad(store_.GoodOf("g").digest));
  }

  absl::Status Settle() {
    for (int tick = 0; tick < 2000; ++tick) {
      Tick();
      const auto result = ResultOf(store_, "g", latest_.digest);
      if (result && expiries_.empty() && store_.replicas.size() == 3) return *result;
    }
    return absl::DeadlineExceededError("the rollout does not end");
  }

  int64_t Running(const std::string& digest) const {
    return std::ranges::count(replicas_, digest, &SimulatedReplica::running);
  }
  std::size_t Trials(const std::string& digest) const { return trials_.count(digest); }

 private:
  bool IsBad(const std::string& digest) const { return !is_repaired_ && digest.starts_with("bad"); }

  SimulatedReplica NewReplica() {
    const std::string id = std::to_string(++ids_);
    return {id, ReplicaDecisions(id, "g"), store_, latest_};
  }

  void Step(SimulatedReplica& replica) {
    if (OneIn(3)) {
      replica.view = store_;
      replica.latest = latest_;
    }
    Condition condition;
    if (now_ >= replica.settles_at) {
      const bool fails = replica.is_broken || IsBad(replica.running);
      condition.health = fails ? Health::kFailing : Health::kHealthy;
      replica.is_on_trial = false;
    }
    const auto orders = replica.decisions.Step(replica.view, replica.latest, condition,
                                               absl::Milliseconds(100) * now_ + skipped_time_);
    if (OneIn(2)) store_.replicas[replica.id] = replica.decisions.Record();
    if (orders.run) {
      replica.is_on_trial = !replica.running.empty();
      replica.running = orders.run->digest;
      replica.settles_at = now_ + 1 + static_cast<int>(random_() % 8);
      EXPECT_TRUE(allowed_.contains(replica.running)) << replica.running;
      trials_.insert(replica.running);
    }
    if (orders.state && replica.view.state_revision == store_.state_revision && !OneIn(4)) {
      store_.state = *orders.state;
      ++store_.state_revision;
      if (orders.good) {
        Configuration& copy = store_.good["g"] = *orders.good;
        copy.cluster_id = store_.cluster_id;
        copy.saved_revision = store_.state_revision;
      }
    }
  }

  std::mt19937 random_;
  int now_ = 0;
  int ids_ = 0;
  RolloutView store_;
  Configuration latest_;
  std::vector<SimulatedReplica> replicas_;
  std::multimap<int, std::string> expiries_;
  std::multiset<std::string> trials_;
  std::set<std::string> allowed_;  // what this cluster's store has had while the service ran
  absl::Duration skipped_time_;
  bool is_repaired_ = false;
};

// The records of an earlier release must still be read, with the digests that it gave them.
TEST(RolloutStoreTest, TheRecordsOfRelease040) {
  const std::string replica =
      R"({"digest":"d","group":"g","health":"healthy","prefixes":["/c/"],"revision":7})";
  stele::Changes records = {
      .entries = {{"/stele/rollouts/n/state",
                   R"({"turn":{"replica":"r"},"rejections":[{"group":"g","reason":"why"}]})"},
                  {"/stele/rollouts/n/replicas/r", replica},
                  {"/stele/rollouts/n/secrets/g", "\x0a\x02\x18\x07\x12\x06\x0a\x01k\x2a\x01v"}}};
  const absl::StatusOr<RolloutView> view = DecodeRollout("n", records);
  ASSERT_TRUE(view.ok());
  EXPECT_EQ(view->state, (RolloutState{Attempt{"r"}, {{.group = "g", .reason = "why"}}}));
  EXPECT_EQ(EncodeReplica(view->replicas.at("r")), replica);
  EXPECT_EQ(view->GoodOf("g").revision, 7);
  EXPECT_EQ(view->GoodOf("g").digest, "12ebec0bbf5bc52da0ac1d58aeda692b");
  EXPECT_EQ(GroupOf({"/c/"}), "e2df7ae05c417abc5fd7b60b71ea14b3");
  records.entries[0].value = "{";
  EXPECT_FALSE(DecodeRollout("n", records).ok());
}

TEST(RolloutSimulationTest, ABadChangeReachesOneReplicaAndAGoodOneAll) {
  for (unsigned seed = 0; seed < 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Replicas replicas(seed);
    for (int tick = 0; tick < 500; ++tick) {
      if (replicas.OneIn(40)) {
        replicas.Change((replicas.OneIn(2) ? "bad" : "") + std::to_string(tick));
      }
      if (replicas.OneIn(200)) replicas.Change("first");
      if (replicas.OneIn(80)) replicas.RestartOne();
      replicas.Tick();
    }
    replicas.Change("good");
    EXPECT_EQ(replicas.Settle(), absl::OkStatus());
    replicas.Change("bad");
    EXPECT_TRUE(absl::IsAborted(replicas.Settle()));
    EXPECT_EQ(replicas.Running("good"), 3);
    EXPECT_EQ(replicas.Trials("bad"), 1);
    for (int tick = 0; tick < 500; ++tick) {
      EXPECT_LE(replicas.Trials("bad" + std::to_string(tick)), 1);
    }
  }
}

TEST(RolloutSimulationTest, NoReplicaRunsAnotherClustersValuesOrRetiredOnes) {
  for (unsigned seed = 0; seed < 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Replicas replicas(seed);
    for (int tick = 0; tick < 500; ++tick) {
      const std::string next = (replicas.OneIn(2) ? "bad" : "") + std::to_string(tick);
      if (replicas.OneIn(40)) replicas.Change(next);
      if (replicas.OneIn(80)) replicas.RestartOne();
      if (replicas.OneIn(150)) replicas.CopyStore(/*edits=*/replicas.OneIn(2));
      replicas.Tick();
    }
    replicas.Change("good");
    EXPECT_EQ(replicas.Settle(), absl::OkStatus());
    replicas.RestartAllWith("bad at first");
    EXPECT_TRUE(absl::IsAborted(replicas.Settle()));
    replicas.RepairWhatWasBad();
    replicas.Pass(absl::Minutes(4));
    EXPECT_EQ(replicas.Settle(), absl::OkStatus());
  }
}

TEST(RolloutSimulationTest, ARefusedChangeOutlastsARebootAndIsTriedAgainLessAndLess) {
  for (unsigned seed = 0; seed < 10 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Replicas replicas(seed);
    replicas.Change("bad");
    EXPECT_TRUE(absl::IsAborted(replicas.Settle()));
    replicas.RestartAllWith("bad");
    replicas.Pass(absl::Minutes(4));
    EXPECT_EQ(replicas.Running("first"), 3);
    EXPECT_EQ(replicas.Trials("bad"), 1);
    if (seed % 2 == 1) replicas.BreakOne();
    replicas.Pass(absl::Hours(4));
    EXPECT_LE(replicas.Trials("bad"), 15);
    replicas.RepairWhatWasBad();
    replicas.Pass(absl::Hours(16));
    EXPECT_GE(replicas.Running("bad"), 3 - seed % 2);
  }
}

TEST(RolloutSimulationTest, ABrokenReplicaIsReportedButHoldsNoOtherBack) {
  for (unsigned seed = 0; seed < 20; ++seed) {
    Replicas replicas(seed);
    replicas.BreakOne();
    replicas.Change("good");
    EXPECT_TRUE(absl::IsAborted(replicas.Settle())) << seed;
    EXPECT_EQ(replicas.Running("good"), 2) << seed;
  }
}

}  // namespace
}  // namespace stele::delivery
