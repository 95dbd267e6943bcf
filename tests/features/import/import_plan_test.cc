#include "src/features/import/import_plan.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "src/features/import/etcd_probe.h"

namespace stele::server {
namespace {

// `members` has a letter for each ID from 1: v for a voter, l for a learner, - for none.
stelepb::EtcdLog EtcdLogOf(std::uint64_t id, std::uint64_t term, std::uint64_t index,
                           const std::string& members = "vvv") {
  stelepb::EtcdLog log;
  log.set_member_id(id);
  log.set_last_term(term);
  log.set_last_index(index);
  log.set_term(term + id);
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (members[i] == '-') continue;
    stelepb::MemberRecord* const member = log.add_members();
    member->set_id(i + 1);
    member->set_name(absl::StrCat("m", i + 1));
    member->set_is_learner(members[i] == 'l');
  }
  return log;
}

std::string Chosen(const std::vector<stelepb::EtcdLog>& logs,
                   const std::vector<std::string>& without = {}) {
  const SourceChoice choice = ChooseSource(logs, without);
  if (choice.verdict == SourceChoice::Verdict::kNoQuorum) return "no quorum";
  if (choice.verdict == SourceChoice::Verdict::kChosen) return absl::StrCat(choice.source);
  std::string text = "wait";
  for (const stelepb::MemberRecord& member : choice.missing) text += " " + member.name();
  return text;
}

TEST(ImportPlanTest, TheSourceHasTheGreatestLastTermThenIndexThenTheLowestId) {
  EXPECT_EQ(Chosen({EtcdLogOf(1, 2, 99), EtcdLogOf(2, 3, 10), EtcdLogOf(3, 3, 11)}), "3");
  const std::vector equal = {EtcdLogOf(3, 3, 10), EtcdLogOf(2, 3, 10), EtcdLogOf(1, 3, 9)};
  EXPECT_EQ(Chosen(equal), "2");
  EXPECT_EQ(ChooseSource(equal, {}).term, 6U);
}

TEST(ImportPlanTest, EveryVoterIsAwaitedUnlessItIsLeftOut) {
  const std::vector two = {EtcdLogOf(1, 2, 10), EtcdLogOf(2, 2, 11)};
  EXPECT_EQ(Chosen(two), "wait m3");
  EXPECT_EQ(Chosen(two, {"m3"}), "2");
  EXPECT_EQ(Chosen(two, {"3"}), "2");
  EXPECT_EQ(Chosen(two, {"m4"}), "wait m3");
  EXPECT_EQ(Chosen({two[0]}, {"m3"}), "wait m2");
  EXPECT_EQ(Chosen({two[0]}, {"m2", "m3"}), "no quorum");
  EXPECT_EQ(Chosen({EtcdLogOf(1, 2, 10, "vv")}, {"m2"}), "no quorum");
}

TEST(ImportPlanTest, ALearnerIsNeitherAwaitedNorChosen) {
  EXPECT_EQ(Chosen({EtcdLogOf(1, 2, 10, "vl")}), "1");
  EXPECT_EQ(Chosen({EtcdLogOf(1, 2, 10, "vl"), EtcdLogOf(2, 2, 11, "vl")}), "1");
  EXPECT_EQ(Chosen({EtcdLogOf(2, 2, 11, "vl")}), "wait");
}

TEST(ImportPlanTest, TheVotersAreThoseOfTheBestLog) {
  EXPECT_EQ(Chosen({EtcdLogOf(1, 2, 10, "vv"), EtcdLogOf(2, 2, 20, "vvv")}), "wait m3");
  EXPECT_EQ(Chosen({EtcdLogOf(1, 2, 10), EtcdLogOf(2, 2, 20, "vv")}), "2");
}

// Members 2 and 3 have committed the removal of 2, and the entries before it.
TEST(ImportPlanTest, AMemberWithALongerLogIsNoVote) {
  EXPECT_EQ(Chosen({EtcdLogOf(1, 2, 10), EtcdLogOf(2, 2, 20, "v-v")}, {"m3"}), "no quorum");
}

TEST(ImportPlanTest, AMemberThatIsAheadOfTheImportOrRemovedDoesNotJoin) {
  stelepb::ImportedState state;
  state.mutable_origin()->set_last_term(3);
  state.mutable_origin()->set_last_index(10);
  *state.mutable_members() = EtcdLogOf(1, 3, 10, "vl").members();
  EXPECT_EQ(JudgeImport(EtcdLogOf(1, 3, 10), 10, state), ImportFit::kFits);
  EXPECT_EQ(JudgeImport(EtcdLogOf(1, 2, 99), 9, state), ImportFit::kFits);
  EXPECT_EQ(JudgeImport(EtcdLogOf(1, 3, 11), 9, state), ImportFit::kAhead);
  EXPECT_EQ(JudgeImport(EtcdLogOf(1, 4, 9), 8, state), ImportFit::kAhead);
  EXPECT_EQ(JudgeImport(EtcdLogOf(2, 3, 11, "vl"), 10, state), ImportFit::kFits);
  EXPECT_EQ(JudgeImport(EtcdLogOf(2, 3, 11, "vl"), 11, state), ImportFit::kAhead);
  EXPECT_EQ(JudgeImport(EtcdLogOf(3, 2, 5), 5, state), ImportFit::kRemoved);
}

TEST(ImportPlanTest, EtcdIsKnownByItsHeader) {
  EXPECT_EQ(EtcdClusterIdIn("HTTP/1.1 200 OK\r\nX-Etcd-Cluster-Id: fA\r\n\r\n[]"), 250U);
  EXPECT_FALSE(EtcdClusterIdIn("HTTP/1.1 404 Not Found\r\n\r\n\r\nX-Etcd-Cluster-Id: 1"));
  EXPECT_FALSE(EtcdClusterIdIn("HTTP/1.1 200 OK\r\nX-Etcd-Cluster-Id: "));
  EXPECT_FALSE(EtcdClusterIdIn(""));
}

}  // namespace
}  // namespace stele::server
