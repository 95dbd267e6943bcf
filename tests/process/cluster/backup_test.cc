// A backup under a load of writes, restored into three members that take the places of the old
// ones: what they hold is the history up to the backup's revision, and old and new members never
// meet.
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <absl/time/clock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <map>
#include <random>

#include "tests/process/harness/experiment.h"
#include "tests/process/harness/load_keys.h"
#include "tests/process/harness/restored_members.h"
#include "tests/process/harness/stele_command.h"

namespace stele::process {
namespace {

using history::Operation;
using history::Outcome;
using history::Step;

constexpr absl::Duration kPatience = absl::Seconds(30);
constexpr int kBulkKeys = 16;
constexpr std::size_t kBulkBytes = std::size_t{1} << 20;
constexpr int kBulkRevisionEnd = 1 + kBulkKeys;

// Enough that sending it takes a while.
void PutBulk(Cluster& cluster) {
  std::mt19937_64 random(7);
  for (int i = 0; i < kBulkKeys; ++i) {
    etcdserverpb::PutRequest put;
    put.set_key(absl::StrCat("bulk/", i));
    std::string* value = put.mutable_value();
    while (value->size() < kBulkBytes) value->push_back(static_cast<char>(random()));
    const auto reply = cluster.client(cluster.Leader()).Put(put, kPatience);
    ASSERT_TRUE(reply.ok()) << reply.status();
  }
}

// What the writers' keys hold once everything up to `revision` has happened, by what was
// acknowledged.
std::map<std::string, std::string> StateAt(std::int64_t revision, std::vector<Operation> writes) {
  std::erase_if(writes, [revision](const Operation& write) {
    return write.outcome != Outcome::kAcknowledged || write.revision > revision;
  });
  std::ranges::sort(writes, {}, &Operation::revision);
  std::map<std::string, std::string> state;
  for (const Operation& write : writes) {
    for (const Step& step : write.success) {
      if (step.kind == Step::Kind::kPut) state[step.key] = step.value;
      if (step.kind == Step::Kind::kDelete) state.erase(step.key);
    }
  }
  return state;
}

std::map<std::string, std::string> ReadLoadKeys(MemberClient& client, std::int64_t* revision) {
  etcdserverpb::RangeRequest range;
  range.set_key(kLoadPrefix);
  range.set_range_end(kLoadPrefixEnd);
  const auto reply = client.Range(range, kPatience);
  EXPECT_TRUE(reply.ok()) << reply.status();
  std::map<std::string, std::string> state;
  if (!reply.ok()) return state;
  *revision = reply->header().revision();
  for (const auto& kv : reply->kvs()) state[kv.key()] = kv.value();
  return state;
}

// HashKV: of every version of every key up to the revision.
std::string HashAt(const std::string& address, std::int64_t revision) {
  const std::string line =
      Stele({address}, {"endpoint", "hashkv", "--rev", absl::StrCat(revision)});
  return std::vector<std::string>(absl::StrSplit(line, ", ")).back();
}

std::int64_t RevisionOf(const std::string& backup) {
  const std::vector<std::string> fields =
      absl::StrSplit(Stele({"127.0.0.1:1"}, {"snapshot", "status", backup}), ", ");
  std::int64_t revision = 0;
  EXPECT_TRUE(fields.size() == 4 && absl::SimpleAtoi(fields[1], &revision));
  return revision;
}

struct Taken {
  std::string backup;
  std::int64_t revision = 0;
  std::string hash;
  std::map<std::string, std::string> state;
};

// Backs up one member in the middle of the load, and ends the load later.
Taken TakeUnderLoad(Cluster& cluster, int member) {
  std::vector<std::string> addresses;
  for (int i = 0; i < cluster.size(); ++i) addresses.push_back(cluster.address(i));
  WriteLoad writes(addresses, {.writers = 24, .timeout = kPatience});
  EXPECT_TRUE(writes.AwaitAcknowledged(1000, kPatience));
  Taken taken;
  taken.backup = (cluster.directory() / "backup").string();
  const absl::Time begun = absl::Now();
  const std::int64_t before = writes.acknowledged();
  Stele({cluster.address(member)}, {"snapshot", "save", taken.backup});
  const double seconds = absl::ToDoubleSeconds(absl::Now() - begun);
  const std::int64_t during = writes.acknowledged() - before;
  EXPECT_TRUE(writes.AwaitAcknowledged(500, kPatience));
  writes.Stop();
  taken.revision = RevisionOf(taken.backup);
  const std::vector<Operation> records = writes.TakeRecords();
  EXPECT_TRUE(std::ranges::all_of(
      records, [](const Operation& write) { return write.outcome == Outcome::kAcknowledged; }));
  const auto last = std::ranges::max_element(records, {}, &Operation::revision);
  EXPECT_GT(taken.revision, kBulkRevisionEnd + 500);
  EXPECT_LT(taken.revision, last->revision) << "nothing was written after the backup";
  taken.state = StateAt(taken.revision, records);
  taken.hash = HashAt(cluster.address(member), taken.revision);
  std::cout << "backup of member " << member << " at revision " << taken.revision << " in "
            << seconds << " s, meanwhile " << during << " writes\n";
  return taken;
}

// The restored member holds the history up to the backup's revision and nothing else.
void ExpectStateOf(Cluster& cluster, int member, const Taken& taken) {
  std::int64_t revision = 0;
  EXPECT_EQ(ReadLoadKeys(cluster.client(member), &revision), taken.state) << "member " << member;
  EXPECT_EQ(revision, taken.revision) << "member " << member;
  EXPECT_EQ(HashAt(cluster.address(member), taken.revision), taken.hash) << "member " << member;
}

void ExpectWritable(Cluster& cluster, int member) {
  etcdserverpb::PutRequest put;
  put.set_key("after");
  const auto reply = cluster.client(member).Put(put, kPatience);
  EXPECT_TRUE(reply.ok()) << reply.status();
}

bool SaysItServes(Cluster& cluster, int member) {
  return absl::StrContains(cluster.process(member).Output(), "ready to serve client requests");
}

void RunRound(int round) {
  // Every write must be acknowledged: no election because a disk was busy.
  Cluster cluster({.flags = {"--election-timeout=3000"}});
  PutBulk(cluster);
  const Taken taken = TakeUnderLoad(cluster, round % cluster.size());
  cluster.KillAll();
  RestoredMembers restored(&cluster, taken.backup, "new", {"--bump-revision=0"});

  // Two new members, and one who was left in the old cluster, at the third's URL.
  cluster.Restart(2);
  restored.Start(0);
  restored.Start(1);
  for (const int member : {0, 1}) {
    restored.WaitUntilServing(member);
    ExpectStateOf(cluster, member, taken);
  }
  EXPECT_FALSE(SaysItServes(cluster, 2)) << "the old member found a leader";
  cluster.Kill(2);
  restored.Start(2);
  restored.WaitUntilServing(2);
  ExpectStateOf(cluster, 2, taken);
  ExpectWritable(cluster, 2);

  // And one new member among two old ones.
  restored.Kill(1);
  restored.Kill(2);
  cluster.Restart(1);
  cluster.Restart(2);
  for (const int member : {1, 2}) {
    cluster.WaitUntilServing(member);
    ExpectWritable(cluster, member);
    EXPECT_EQ(HashAt(cluster.address(member), taken.revision), taken.hash);
  }
  restored.Kill(0);
  restored.Start(0);
  ExpectWritable(cluster, 1);
  EXPECT_FALSE(restored.SaysItServes(0)) << "the new member found a leader";
  restored.Kill(0);
}

// The same ids, and a log that begins with the same entry: what was left of the first restore must
// neither join the second nor absorb it.
TEST(BackupTest, TwoRestoresOfOneBackupStayApart) {
  constexpr char kRefusal[] = "restored from the same backup at another time";
  Cluster cluster({});
  ExpectWritable(cluster, 0);
  const std::string backup = (cluster.directory() / "backup").string();
  Stele({cluster.address(0)}, {"snapshot", "save", backup});
  cluster.KillAll();
  RestoredMembers first(&cluster, backup, "first");
  for (int member = 0; member < cluster.size(); ++member) first.Start(member);
  for (int member = 0; member < cluster.size(); ++member) first.WaitUntilServing(member);
  ExpectWritable(cluster, 0);
  first.Kill(0);

  RestoredMembers second(&cluster, backup, "second");
  for (int start = 0; start < 3; ++start) {
    second.Start(0);
    EXPECT_EQ(second.WaitForExit(0, kPatience), 1);
    EXPECT_TRUE(absl::StrContains(second.Output(0), kRefusal)) << second.Output(0);
  }

  // One that was cut off meanwhile asks nobody whether it may take part.
  first.Kill(1);
  first.Signal(2, SIGSTOP);
  second.Start(0);
  second.Start(1);
  second.WaitUntilServing(0);
  ExpectWritable(cluster, 0);
  first.Signal(2, SIGCONT);
  EXPECT_TRUE(WaitFor(kPatience, [&] { return absl::StrContains(first.Output(2), kRefusal); }))
      << first.Output(2);
  ExpectWritable(cluster, 0);
  first.Kill(2);
  first.Start(2);
  EXPECT_EQ(first.WaitForExit(2, kPatience), 1);
  EXPECT_TRUE(absl::StrContains(first.Output(2), kRefusal)) << first.Output(2);
  second.Start(2);
  second.WaitUntilServing(2);
}

// Their flags name the cluster that was backed up. As its founders two of three would begin anew,
// with an empty store.
TEST(BackupTest, RestoredMembersThatLoseTheirDisksAreRepaired) {
  Cluster cluster({});
  const Taken taken = TakeUnderLoad(cluster, 0);
  cluster.KillAll();
  RestoredMembers restored(&cluster, taken.backup, "restored", {"--bump-revision=0"});

  std::vector<std::string> mixed_up = cluster.Arguments(1);
  *(std::ranges::find(mixed_up, "--data-dir") + 1) = restored.data_dir(0);
  ServerProcess process(ServerBinary(), mixed_up, cluster.directory() / "mixed-up.log");
  EXPECT_EQ(process.WaitForExit(kPatience), 1);
  EXPECT_TRUE(absl::StrContains(process.Output(), "was restored for another member than 'm1'"))
      << process.Output();

  // One is forgotten at first.
  const std::filesystem::path late = cluster.directory() / "late";
  std::filesystem::rename(restored.data_dir(2), late);
  for (int member = 0; member < cluster.size(); ++member) restored.Start(member);
  for (int member = 0; member < cluster.size(); ++member) restored.WaitUntilServing(member);
  restored.Kill(2);
  std::filesystem::remove_all(restored.data_dir(2));
  std::filesystem::rename(late, restored.data_dir(2));
  restored.Start(2);
  restored.WaitUntilServing(2);
  for (const int lost : {1, 2, 0}) {
    restored.Kill(lost);
    std::filesystem::remove_all(restored.data_dir(lost));
    restored.Start(lost);
    restored.WaitUntilServing(lost);
    ExpectStateOf(cluster, lost, taken);
  }
}

TEST(BackupTest, UnderLoadIntoThreeMembers) {
  for (int round = 0; round < Scaled(2); ++round) {
    SCOPED_TRACE(absl::StrCat("round ", round));
    RunRound(round);
    if (::testing::Test::HasFailure()) return;
  }
}

}  // namespace
}  // namespace stele::process
