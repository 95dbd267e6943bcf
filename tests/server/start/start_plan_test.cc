#include "src/server/start/start_plan.h"

#include <algorithm>
#include <bitset>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/server/runtime/mutation.h"
#include "src/server/start/obstacle.h"
#include "src/storage/member/data_origin.h"
#include "src/storage/member/import_record.h"

namespace stele::server {
namespace {

// The facts of all three decisions, so that each rule can be checked on every kind of start.
struct StartFacts {
  std::optional<Discovery> discovery = {};  // none for a new host
  bool is_left_from_first_start = false;
  bool has_init = false;
  bool is_first = false;
  bool is_listed = false;
  bool has_token = false;
  bool has_authorities = false;
  bool has_data = false;
  bool has_data_beside = false;
  bool is_misplaced = false;
  Quorum quorum = Quorum::kNone;
  PeerAnswer recorded = PeerAnswer::kEmpty;
  PeerAnswer others = PeerAnswer::kSilent;
  bool has_etcd_name = false;
};

StartPlan PlanStart(const StartFacts& facts) {
  if (!facts.discovery) {
    return PlanEnrolment({facts.has_init, facts.is_first, facts.is_listed, facts.has_token,
                          facts.has_authorities, facts.has_data, facts.has_data_beside,
                          facts.recorded, facts.others});
  }
  if (!facts.has_data) {
    return PlanBootstrapOrJoin(
        {*facts.discovery, facts.is_first, facts.has_etcd_name, facts.recorded, facts.others});
  }
  DataFit fit = facts.is_misplaced ? DataFit::kOfOtherMember : DataFit::kOwn;
  if (facts.is_left_from_first_start) fit = DataFit::kLeftFromFirstStart;
  return PlanResume({*facts.discovery, fit, facts.quorum, facts.recorded, facts.others});
}

TEST(StartPlanTest, ForcingNeedsDataOrAListAndSparesPodsWithALeader) {
  using enum Discovery;
  using enum PeerAnswer;
  for (const Discovery each : {kNewList, kExistingList, kPods, kEnrolled}) {
    EXPECT_TRUE(MayForce(each, true, kSilent));
    EXPECT_EQ(MayForce(each, true, kLeader), each != kPods);
    EXPECT_EQ(MayForce(each, false, kSilent), each == kNewList || each == kExistingList);
  }
}

TEST(StartPlanTest, Table) {
  using enum PeerAnswer;
  using enum StartStep;
  const std::vector<std::pair<StartFacts, StartStep>> rows = {
      {{.has_init = true, .is_first = true, .others = kEmpty}, kFound},
      {{.has_init = true, .is_first = true, .others = kSilent}, kWait},
      {{.has_init = true, .is_first = true, .has_data_beside = true, .others = kEmpty}, kWait},
      {{.has_init = true,
        .is_first = true,
        .has_data = true,
        .has_data_beside = true,
        .others = kEmpty},
       kResume},
      {{.has_init = true, .is_first = true, .others = kOtherCluster}, kWait},
      {{.has_init = true, .is_first = true, .has_token = true, .others = kEmpty}, kEnrol},
      {{.has_init = true, .is_first = true, .has_authorities = true}, kWait},
      {{.has_init = true, .is_listed = true, .others = kEmpty}, kWait},
      {{.is_first = true, .is_listed = true, .others = kEmpty}, kRefuse},
      {{.has_token = true, .has_authorities = true, .has_data = true}, kEnrol},
      {{.has_authorities = true}, kRefuse},
      {{.has_authorities = true, .others = kOwnCluster}, kResume},
      {{.is_listed = true, .has_authorities = true}, kResume},
      {{.has_authorities = true, .has_data = true}, kResume},
      {{.has_authorities = true, .has_data = true, .others = kOtherCluster}, kRefuse},
      {{.discovery = Discovery::kNewList, .is_left_from_first_start = true, .has_data = true},
       kRefuse},
  };
  int number = 0;
  for (const auto& [facts, step] : rows) {
    SCOPED_TRACE(++number);
    EXPECT_EQ(PlanStart(facts).step, step);
  }
}

// What the code that gathers the facts can report.
std::vector<PeerAnswer> PossibleAnswers(const StartFacts& facts) {
  using enum PeerAnswer;
  if (!facts.discovery) return {kEmpty, kOwnCluster, kSilent, kOtherCluster};
  if (facts.has_data) {
    return {kEmpty, kOwnCluster, kSilent, kOtherCluster, kLeader, kTwin, kSuccessor, kOriginal};
  }
  if (facts.discovery == Discovery::kNewList) {
    return {kEmpty, kOwnCluster, kSilent, kOtherCluster, kKnowsSelf};
  }
  return {kEmpty, kSilent, kOtherCluster, kLeader, kKnowsSelf};
}

// Every combination of flags and disk, through every sequence of three starts. Peers come and go
// between them, and a refusal is recorded. Returns how many starts break the rule.
int CountBreaches(bool (*holds)(const StartFacts&, const StartPlan&)) {
  int breaches = 0;
  const std::function<void(StartFacts, int)> start = [&](StartFacts facts, int left) {
    std::set<PeerAnswer> records;
    for (const PeerAnswer answer : PossibleAnswers(facts)) {
      for (const Quorum quorum : {Quorum::kNone, Quorum::kMajority, Quorum::kLeader}) {
        facts.others = answer;
        facts.quorum = quorum;
        const StartPlan plan = PlanStart(facts);
        breaches += holds(facts, plan) ? 0 : 1;
        if (plan.step == StartStep::kRefuse &&
            answer > std::max(facts.recorded, PeerAnswer::kSilent)) {
          records.insert(answer);
        }
      }
    }
    for (const PeerAnswer record : records) {
      facts.recorded = record;
      if (left > 1) start(facts, left - 1);
    }
  };
  using enum Discovery;
  for (const auto discovery :
       std::vector<std::optional<Discovery>>{kNewList, kExistingList, kPods, kEnrolled, {}}) {
    for (unsigned number = 0; number < 1024; ++number) {
      const std::bitset<10> is(number);
      StartFacts facts = {discovery, is[0], is[1], is[2], is[3], is[4], is[5], is[6], is[7], is[8]};
      facts.has_etcd_name = is[9];
      start(facts, 3);
    }
  }
  return breaches;
}

bool FoundsNothingBesideData(const StartFacts& facts, const StartPlan& plan) {
  if (plan.step != StartStep::kFound) return true;
  if (facts.has_data || facts.others > PeerAnswer::kSilent) return false;
  // The members of a list need a majority of it before they serve. All others found alone.
  if (facts.discovery == Discovery::kNewList) return true;
  if (!facts.discovery && (facts.has_token || facts.has_data_beside)) {
    return false;
  }
  return facts.is_first && facts.others == PeerAnswer::kEmpty;
}

bool ServesOneHistory(const StartFacts& facts, const StartPlan& plan) {
  if (plan.step != StartStep::kResume || facts.others < PeerAnswer::kTwin) return true;
  // A minority serves nothing. Only among pods does a cluster with a leader stop.
  return facts.others == PeerAnswer::kSuccessor && facts.discovery != Discovery::kPods &&
         facts.quorum != Quorum::kMajority;
}

TEST(StartPlanTest, NothingFoundsBesideKnownData) {
  EXPECT_EQ(CountBreaches(FoundsNothingBesideData), 0);
}

TEST(StartPlanTest, NoCopyOrReplacedClusterServes) {
  EXPECT_EQ(CountBreaches(ServesOneHistory), 0);
}

TEST(StartPlanTest, ARefusalOutlastsThePeerThatCausedIt) {
  const auto holds = [](const StartFacts& facts, const StartPlan& plan) {
    return facts.recorded == PeerAnswer::kEmpty || facts.others != PeerAnswer::kSilent ||
           plan.obstacle != StartObstacle::kNone;
  };
  EXPECT_EQ(CountBreaches(holds), 0);
}

TEST(StartPlanTest, EveryObstacleHasAWayOut) {
  const auto holds = [](const StartFacts& facts, const StartPlan& plan) {
    const bool is_stuck = plan.step == StartStep::kWait || plan.step == StartStep::kRefuse;
    if (is_stuck != (plan.obstacle != StartObstacle::kNone)) return false;
    StartFacts after = facts;
    if (plan.obstacle == StartObstacle::kDataBeside) {
      after.has_data_beside = false;
    } else if (!facts.discovery) {
      after.has_token = true;
    } else {  // it discards its data, and joins a cluster that serves
      after.has_data = false;
      after.others = PeerAnswer::kLeader;
      if (facts.discovery == Discovery::kNewList) after.discovery = Discovery::kExistingList;
    }
    return PlanStart(after).obstacle == StartObstacle::kNone;
  };
  EXPECT_EQ(CountBreaches(holds), 0);
}

TEST(StartPlanTest, EveryObstacleNamesThatWay) {
  using enum StartObstacle;
  const auto text = [](StartObstacle obstacle) { return Explain(obstacle, "d", Options()); };
  EXPECT_THAT(text(kDataBeside), testing::HasSubstr("move d to"));
  EXPECT_THAT(text(kLeftFromFirstStart), testing::HasSubstr("away and start again"));
  EXPECT_THAT(text(kNoLeader), testing::HasSubstr("--force-new-cluster"));
  for (const StartObstacle each : {kNoToken, kOwnCluster}) {
    EXPECT_THAT(text(each), testing::HasSubstr("stele member invite"));
  }
  for (const StartObstacle each :
       {kNotAdded, kOtherCluster, kMisplaced, kCopy, kTwin, kSuperseded}) {
    EXPECT_THAT(text(each), testing::HasSubstr(Advice::Add()));
  }
}

TEST(StartPlanTest, TheRulesCatchPlantedBugs) {
  planted_mutation = Mutation::kSilenceIsEmpty;
  EXPECT_GT(CountBreaches(FoundsNothingBesideData), 0);
  planted_mutation = Mutation::kSuccessorIgnored;
  EXPECT_GT(CountBreaches(ServesOneHistory), 0);
  planted_mutation = Mutation::kNone;
}

TEST(DataOriginTest, ReadsTheSaltsOfAllReleases) {
  using enum DataOrigin::Kind;
  EXPECT_EQ(DataOrigin::OfSalt("").kind, kFounded);
  EXPECT_EQ(DataOrigin::OfSalt(SaltOfImport({})).kind, kImported);
  for (const auto& [salt, kind] :
       {std::pair(" restored from ab +0", kRestored), {" forced 01", kForced}}) {
    EXPECT_EQ(DataOrigin::OfSalt(salt).kind, kind);
    EXPECT_EQ(DataOrigin::OfSalt(salt).parent_history_id, 0U);
    const DataOrigin child = DataOrigin::OfSalt(std::string(salt) + " after history 77");
    EXPECT_EQ(child.kind, kind);
    EXPECT_EQ(child.parent_history_id, 77U);
  }
}

}  // namespace
}  // namespace stele::server
