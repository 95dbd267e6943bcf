// Members come and go by `stele member` commands while clients write.
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <absl/time/clock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>

#include "tests/process/harness/cluster.h"
#include "tests/process/harness/experiment.h"
#include "tests/process/harness/ports.h"
#include "tests/process/harness/retrying_load.h"
#include "tests/process/harness/stele_command.h"

namespace stele::process {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(20);
// For a test that keeps a majority down for as long as the machine takes to start processes.
constexpr RetryingLoad::Options kOutlastsOutage = {.give_up_after = kPatience};
constexpr int kExitRemoved = 3;
constexpr char kRemoved[] = "the member has been permanently removed from the cluster";

class MembershipTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!ServerIsStele()) GTEST_SKIP() << ServerBinary() << " makes other promises";
  }

  void Start(int members, RetryingLoad::Options load = {},
             const std::vector<std::string>& flags = {}) {
    cluster_.emplace(Cluster::Options{.members = members, .flags = flags});
    for (int i = 0; i < members; ++i) inside_.push_back(i);
    load.pause = BackgroundPause(absl::Milliseconds(20));
    load.give_up_after = TimeLimit(load.give_up_after);
    load_.emplace(Addresses(), load);
    ExpectWritesGoOn();
  }

  // Client addresses of all members that belong to the cluster now.
  std::vector<std::string> Addresses() const {
    std::vector<std::string> addresses;
    for (const int member : inside_) addresses.push_back(cluster_->address(member));
    return addresses;
  }

  std::string Id(int member) { return absl::StrCat(absl::Hex(IdNumber(member))); }
  std::uint64_t IdNumber(int member) {
    const auto known = ids_.find(member);
    if (known != ids_.end()) return known->second;
    const auto status = cluster_->client(member).Status(kPatience);
    EXPECT_TRUE(status.ok()) << status.status();
    return ids_[member] = status.ok() ? status->header().member_id() : 0;
  }
  std::uint64_t Term(int member) {
    const auto status = cluster_->client(member).Status(kPatience);
    EXPECT_TRUE(status.ok()) << status.status();
    return status.ok() ? status->raftterm() : 0;
  }

  // Adds a member and starts it with what the command printed; answers its number.
  int Add(const std::string& name, const std::vector<std::string>& flags = {}) {
    const int member = cluster_->Prepare(name);
    std::vector<std::string> words{"member", "add", name,
                                   absl::StrCat("--peer-urls=", cluster_->peer_url(member))};
    words.insert(words.end(), flags.begin(), flags.end());
    const std::string output = Stele(Addresses(), words);
    EXPECT_EQ(EnvironmentValue(output, "ETCD_NAME"), name);
    EXPECT_EQ(EnvironmentValue(output, "ETCD_INITIAL_CLUSTER_STATE"), "existing");
    cluster_->Join(member, EnvironmentValue(output, "ETCD_INITIAL_CLUSTER"));
    return member;
  }
  int AddVoter(const std::string& name) {
    const int member = Add(name);
    cluster_->WaitUntilServing(member);
    inside_.push_back(member);
    load_->SetAddresses(Addresses());
    ExpectWritesGoOn();
    return member;
  }

  // The clients go on asking the removed member until it is gone.
  void Remove(int member) {
    const std::string id = Id(member);
    const std::string output = Stele(Addresses(), {"member", "remove", id});
    EXPECT_TRUE(absl::StrContains(output, "removed from cluster")) << output;
    ExpectStopsAsRemoved(member);
    std::erase(inside_, member);
    load_->SetAddresses(Addresses());
    ExpectWritesGoOn();
  }

  void ExpectStopsAsRemoved(int member) {
    EXPECT_EQ(cluster_->process(member).WaitForExit(kPatience), kExitRemoved);
    EXPECT_TRUE(absl::StrContains(cluster_->process(member).Output(), kRemoved));
  }

  void ExpectWritesGoOn() {
    EXPECT_TRUE(load_->AwaitAcknowledged(50, kPatience)) << "writes do not go on";
  }

  // Stops the load and expects that nothing failed and nothing was lost.
  void Finish() {
    load_->Stop();
    const RetryingLoad::Figures figures = load_->figures();
    const std::int64_t lost = load_->CountLost(cluster_->client(inside_.front()));
    EXPECT_EQ(lost, 0);
    EXPECT_EQ(figures.failed, 0);
    std::cout << "acknowledged writes " << figures.acknowledged << ", lost " << lost << ", failed "
              << figures.failed << ", retried " << figures.retried << ", slowest "
              << figures.slowest << "\n";
  }

  std::optional<Cluster> cluster_;
  std::vector<int> inside_;
  std::map<int, std::uint64_t> ids_;
  std::optional<RetryingLoad> load_;
};

TEST_F(MembershipTest, FromOneMemberToFiveAndBack) {
  Start(1);
  for (const char* name : {"m1", "m2", "m3", "m4"}) AddVoter(name);
  const std::string list = Stele(Addresses(), {"member", "list"});
  EXPECT_EQ(std::vector<std::string>(absl::StrSplit(list, '\n', absl::SkipEmpty())).size(), 5u);
  EXPECT_FALSE(absl::StrContains(list, "unstarted")) << list;
  EXPECT_FALSE(absl::StrContains(list, "true")) << "nobody is a learner: " << list;
  Remove(cluster_->Leader());
  Remove(cluster_->Leader());
  while (inside_.size() > 1) Remove(inside_.back());
  Finish();
  const CommandOutcome last = RunStele(Addresses(), {"member", "remove", Id(inside_.front())});
  EXPECT_EQ(last.exit_code, 1);
  EXPECT_EQ(last.output,
            "Error: etcdserver: re-configuration failed due to not enough started members\n");
}

// The printed settings of the second one name a member without a name, those of the first one lack
// the second one.
TEST_F(MembershipTest, TwoAreAddedBeforeEitherStarts) {
  Start(3);
  std::map<int, std::string> settings;
  for (const char* name : {"m3", "m4"}) {
    const int member = cluster_->Prepare(name);
    settings[member] = EnvironmentValue(
        Stele(Addresses(),
              {"member", "add", name, absl::StrCat("--peer-urls=", cluster_->peer_url(member))}),
        "ETCD_INITIAL_CLUSTER");
  }
  for (const auto& [member, initial_cluster] : settings) {
    cluster_->Join(member, initial_cluster);
    cluster_->WaitUntilServing(member);
  }
  Finish();
}

// Whoever looks after the flags of all members writes the new one into those of the founders, too.
TEST_F(MembershipTest, AFounderLosesItsDiskAfterItsFlagsHaveGrownWithTheCluster) {
  Start(3);
  AddVoter("m3");
  const int lost = (cluster_->Leader() + 1) % 3;
  const std::string id = Id(lost);
  cluster_->Kill(lost);
  std::filesystem::remove_all(cluster_->data_dir(lost));
  std::vector<std::string> members;
  for (int i = 0; i < 4; ++i) members.push_back(absl::StrCat("m", i, "=", cluster_->peer_url(i)));
  cluster_->set_initial_cluster(lost, absl::StrJoin(members, ","));
  cluster_->Restart(lost);
  cluster_->WaitUntilServing(lost);
  ids_.clear();
  EXPECT_NE(Id(lost), id) << "its promises were on the disk";
  Finish();
}

TEST_F(MembershipTest, AFounderLosesItsDiskInAPowerLossAfterItsFlagsHaveGrown) {
  Start(3, kOutlastsOutage);
  AddVoter("m3");
  const std::string id = Id(1);
  cluster_->KillAll();
  std::filesystem::remove_all(cluster_->data_dir(1));
  std::vector<std::string> members;
  for (int i = 0; i < 4; ++i) members.push_back(absl::StrCat("m", i, "=", cluster_->peer_url(i)));
  cluster_->set_initial_cluster(1, absl::StrJoin(members, ","));
  cluster_->Restart(1);  // it has nothing to read, and is there before the others
  ASSERT_TRUE(WaitFor(absl::Seconds(20), [&] {
    return absl::StrContains(cluster_->process(1).Output(), "waiting for other members");
  }));
  for (const int other : {0, 2, 3}) cluster_->Restart(other);
  cluster_->WaitUntilServing(1);
  ids_.clear();
  EXPECT_NE(Id(1), id) << "its promises were on the disk";
  Finish();
}

// As with clones of a virtual machine. The original must be able to go away for a while.
TEST_F(MembershipTest, ACopyOfADataDirectoryNeverTakesTheOriginalsPlace) {
  Start(3);
  const int member = (cluster_->Leader() + 1) % 3;
  const std::string id = Id(member);
  cluster_->Kill(member);
  const std::filesystem::path copy = cluster_->directory() / "copy";
  std::filesystem::copy(cluster_->data_dir(member), copy, std::filesystem::copy_options::recursive);
  cluster_->Restart(member);
  cluster_->WaitUntilServing(member);

  const int elsewhere = cluster_->Prepare("elsewhere");
  std::vector<std::string> arguments = cluster_->Arguments(member);
  const auto set = [&](const char* flag, const std::string& value) {
    *(std::ranges::find(arguments, flag) + 1) = value;
  };
  set("--data-dir", copy);
  set("--listen-peer-urls", cluster_->peer_url(elsewhere));
  set("--listen-client-urls", absl::StrCat("http://", cluster_->address(elsewhere)));
  for (const bool original_runs : {true, false}) {
    if (!original_runs) cluster_->Kill(member);
    ServerProcess process(ServerBinary(), arguments, cluster_->directory() / "copy.log");
    EXPECT_EQ(process.WaitForExit(2 * kPatience), 1);
    EXPECT_TRUE(absl::StrContains(process.Output(), "another process runs as member " + id))
        << process.Output();
  }
  cluster_->Restart(member);
  cluster_->WaitUntilServing(member);
  ids_.clear();
  EXPECT_EQ(Id(member), id);
  Finish();
}

TEST_F(MembershipTest, AFounderWithWrongFlagsHoldsNobodyElseUp) {
  Start(3);
  load_.reset();
  cluster_->KillAll();
  for (int i = 0; i < 3; ++i) std::filesystem::remove_all(cluster_->data_dir(i));
  const std::vector<std::string> told = cluster_->Arguments(0);
  const std::string right = *(std::ranges::find(told, "--initial-cluster") + 1);
  cluster_->set_initial_cluster(
      0, absl::StrReplaceAll(right, {{cluster_->peer_url(2), "http://127.0.0.1:1"}}));
  cluster_->Restart(0);
  EXPECT_TRUE(WaitFor(kPatience, [&] {
    return absl::StrContains(cluster_->process(0).Output(), "waiting for other members");
  }));
  for (const int other : {1, 2}) cluster_->Restart(other);
  for (const int other : {1, 2}) cluster_->WaitUntilServing(other);
  cluster_->WaitUntilServing(0);
}

// Whoever joins begins with the founders' config, and meets none of them.
TEST_F(MembershipTest, MembersJoinWhenAllFoundersAreGone) {
  Start(3);
  for (const int founder : {0, 1, 2}) {
    AddVoter(absl::StrCat("m", founder + 3));
    Remove(founder);
  }
  AddVoter("m6");
  Finish();
}

TEST_F(MembershipTest, AMemberComesBackWhenAllOthersWereReplacedMeanwhile) {
  // The check refuses the first addition as soon as the leader has noticed the kill.
  Start(3, {}, {"--strict-reconfig-check=false"});
  const int away = (cluster_->Leader() + 1) % 3;
  const std::string id = Id(away);
  cluster_->Kill(away);
  std::erase(inside_, away);
  load_->SetAddresses(Addresses());
  AddVoter("m3");
  AddVoter("m4");
  for (const int founder : std::vector<int>(inside_)) {
    if (founder < 3) Remove(founder);
  }
  cluster_->Restart(away);
  cluster_->WaitUntilServing(away);
  inside_.push_back(away);
  EXPECT_EQ(Id(away), id) << "nothing was wrong with its data";
  Finish();
}

// Some stores were flushed long ago and know of former members only; the logs know better.
TEST_F(MembershipTest, AMajorityStartsAfterAPowerLossWhateverTheStoresKnow) {
  Start(3, kOutlastsOutage);
  cluster_->process(1).Signal(SIGTERM);
  EXPECT_TRUE(cluster_->process(1).WaitForExit(kPatience).has_value());
  cluster_->Restart(1);
  cluster_->WaitUntilServing(1);
  Remove(2);
  AddVoter("m3");
  cluster_->KillAll();
  std::erase(inside_, 0);
  load_->SetAddresses(Addresses());
  for (const int member : inside_) cluster_->Restart(member);
  ExpectWritesGoOn();
  Finish();
}

// By its flags it could begin alone, or with others that are gone. By then it is neither.
TEST_F(MembershipTest, AFounderThatLostItsDataIsRepairedByWhoeverIsThere) {
  for (const int founders : {1, 3}) {
    Start(founders);
    if (founders == 1) AddVoter("m1");
    for (const char* name : {"m3", "m4"}) AddVoter(name);
    if (founders == 3) {
      Remove(1);
      Remove(2);
    }
    // The second time its flags name a member that was removed.
    for (int i = 0; i < 2; ++i) {
      const std::string id = Id(0);
      cluster_->Kill(0);
      ids_.erase(0);
      std::filesystem::remove_all(cluster_->data_dir(0));
      cluster_->Restart(0);
      cluster_->WaitUntilServing(0);
      EXPECT_NE(Id(0), id);
    }
    Finish();
    load_.reset();
    cluster_.reset();
    inside_.clear();
    ids_.clear();
  }
}

// It finds somebody who knows of the others from the log alone, or nobody and begins a second
// cluster, which must end as soon as the first one is there.
TEST_F(MembershipTest, AFounderThatLostItsDataInAPowerLossIsRepaired) {
  Start(1, kOutlastsOutage);
  for (const char* name : {"m1", "m2"}) AddVoter(name);
  // The last time its flags name a member that was removed.
  for (const bool begins_alone : {false, true, true}) {
    cluster_->KillAll();
    std::filesystem::remove_all(cluster_->data_dir(0));
    load_->SetAddresses({cluster_->address(1), cluster_->address(2)});
    if (begins_alone) {
      cluster_->Restart(0);
      cluster_->WaitUntilServing(0);
      etcdserverpb::PutRequest put;
      put.set_key("second cluster");
      EXPECT_TRUE(cluster_->client(0).Put(put, kPatience).ok());
    }
    cluster_->Restart(1);
    if (!begins_alone) cluster_->Restart(0);
    cluster_->Restart(2);
    cluster_->WaitUntilServing(1);
    EXPECT_TRUE(WaitFor(kPatience, [&] {
      return absl::StrContains(cluster_->process(0).Output(), "quarantine is over");
    }));
    cluster_->WaitUntilServing(0);
    ExpectWritesGoOn();
  }
  Finish();
}

TEST_F(MembershipTest, AnEmptiedMemberMayBeStoppedBeforeAnybodyAnswers) {
  Start(3, kOutlastsOutage);
  for (const bool stopped : {false, true}) {
    cluster_->Kill(0);
    std::filesystem::remove_all(cluster_->data_dir(0));
    if (stopped) {
      cluster_->Pause(1);
      cluster_->Pause(2);
      cluster_->Restart(0);
      EXPECT_TRUE(WaitFor(kPatience, [&] {
        return absl::StrContains(cluster_->process(0).Output(), "waiting for other members");
      }));
      cluster_->process(0).Signal(SIGTERM);
      EXPECT_TRUE(cluster_->process(0).WaitForExit(kPatience).has_value());
      cluster_->Resume(1);
      cluster_->Resume(2);
    }
    cluster_->Restart(0);
    cluster_->WaitUntilServing(0);
  }
  ExpectWritesGoOn();
  Finish();
}

TEST_F(MembershipTest, MembersThatAllMovedFindEachOtherAfterAPowerLoss) {
  Start(3, kOutlastsOutage);
  std::vector<std::string> urls;
  for (const int port : FreePorts(3)) urls.push_back(absl::StrCat("http://127.0.0.1:", port));
  for (const int member : {0, 1, 2}) {
    Stele(Addresses(), {"member", "update", Id(member),
                        absl::StrCat("--peer-urls=", urls.at(static_cast<std::size_t>(member)))});
  }
  cluster_->KillAll();
  for (int member = 0; member < 3; ++member) {
    cluster_->set_peer_url(member, urls.at(static_cast<std::size_t>(member)));
    cluster_->Restart(member);
  }
  cluster_->WaitUntilAllServe();
  Finish();
}

// Nobody has the id any more by which it knows the others.
TEST_F(MembershipTest, ARemovedMemberStopsAlsoWhenAllOthersWereRepaired) {
  Start(3);
  const std::string removed = Id(0);
  cluster_->Kill(0);
  std::erase(inside_, 0);
  load_->SetAddresses(Addresses());
  ExpectWritesGoOn();
  Stele(Addresses(), {"member", "remove", removed});
  AddVoter("m3");
  for (const int member : {1, 2}) {
    cluster_->Kill(member);
    std::filesystem::remove_all(cluster_->data_dir(member));
    cluster_->Restart(member);
    cluster_->WaitUntilServing(member);
    ids_.erase(member);
  }
  cluster_->Restart(0);
  ExpectStopsAsRemoved(0);
  Finish();
}

TEST_F(MembershipTest, ADeadMemberIsReplacedAndStopsWhenItComesBack) {
  Start(3);
  const int leader = cluster_->Leader();
  const int dead = (leader + 1) % 3;
  const std::string dead_id = Id(dead);
  cluster_->Kill(dead);
  std::erase(inside_, dead);
  load_->SetAddresses(Addresses());
  ExpectWritesGoOn();
  Stele(Addresses(), {"member", "remove", dead_id});
  AddVoter("m3");

  const std::uint64_t term = Term(leader);
  for (int i = 0; i < 2; ++i) {
    cluster_->Restart(dead);
    ExpectStopsAsRemoved(dead);
  }
  ExpectWritesGoOn();
  EXPECT_EQ(Term(leader), term) << "it must not have disturbed anybody";
  Finish();
}

TEST_F(MembershipTest, ALearnerIsPromotedOnceItHasCaughtUpAndCanLead) {
  Start(1);
  const int prepared = cluster_->Prepare("l1");
  const std::string url = absl::StrCat("--peer-urls=", cluster_->peer_url(prepared));
  const std::string output = Stele(Addresses(), {"member", "add", "l1", "--learner", url});
  EXPECT_TRUE(absl::StrContains(output, " added as learner to cluster ")) << output;
  const CommandOutcome second =
      RunStele(Addresses(), {"member", "add", "l2", "--learner", "--peer-urls=http://127.0.0.1:1"});
  EXPECT_EQ(second.output, "Error: etcdserver: too many learner members in cluster\n");
  const std::string listed = Stele(Addresses(), {"member", "list"});
  std::string id;
  for (const absl::string_view line : absl::StrSplit(listed, '\n')) {
    if (absl::StrContains(line, "unstarted")) id = std::string(line.substr(0, line.find(',')));
  }
  const std::string not_ready =
      "Error: etcdserver: can only promote a learner member which is in sync with leader\n";
  EXPECT_EQ(RunStele(Addresses(), {"member", "promote", id}).output, not_ready);

  cluster_->Join(prepared, EnvironmentValue(output, "ETCD_INITIAL_CLUSTER"));
  etcdserverpb::RangeRequest read;
  read.set_key("retrying/0/0");
  read.set_serializable(true);
  EXPECT_TRUE(WaitFor(kPatience, [&] {
    const auto reply = cluster_->client(prepared).Range(read, absl::Seconds(1));
    return reply.ok() && reply->count() == 1;
  })) << "the learner does not serve stale reads";
  read.set_serializable(false);
  EXPECT_EQ(cluster_->client(prepared).Range(read, absl::Seconds(1)).status().message(),
            "etcdserver: rpc not supported for learner");
  EXPECT_TRUE(WaitFor(kPatience, [&] {
    return RunStele(Addresses(), {"member", "promote", id}).exit_code == 0;
  }));
  inside_.push_back(prepared);
  cluster_->WaitUntilServing(prepared);
  EXPECT_EQ(Id(prepared), id);
  const std::string moved = Stele(Addresses(), {"move-leader", id});
  EXPECT_EQ(moved, absl::StrCat("Leadership transferred from ", Id(0), " to ", id, "\n"));
  EXPECT_EQ(cluster_->Leader(), prepared);
  EXPECT_EQ(RunStele(Addresses(), {"move-leader", "abc"}).output,
            "Error: etcdserver: bad leader transferee\n");
  Finish();
}

// Which takes it for the leader that it has just lost.
TEST_F(MembershipTest, TheOnlyVoterLeadsAgainAtOnceBesideALearner) {
  cluster_.emplace(Cluster::Options{.members = 1, .flags = {"--election-timeout=40000"}});
  inside_.push_back(0);
  const int learner = Add("l1", {"--learner"});
  EXPECT_TRUE(WaitFor(kPatience, [&] {
    const auto status = cluster_->client(learner).Status(absl::Seconds(1));
    return status.ok() && status->leader() != 0;
  }));
  const absl::Time start = absl::Now();
  cluster_->Kill(0);
  cluster_->Restart(0);
  cluster_->WaitUntilServing(0);
  EXPECT_LT(absl::Now() - start, absl::Seconds(30));
}

TEST_F(MembershipTest, AMemberMovesToAnotherPeerUrl) {
  Start(3);
  const int moved = (cluster_->Leader() + 1) % 3;
  const std::string id = Id(moved);
  const std::string url = absl::StrCat("http://127.0.0.1:", FreePorts(1)[0]);
  Stele(Addresses(), {"member", "update", id, absl::StrCat("--peer-urls=", url)});
  const CommandOutcome taken = RunStele(
      Addresses(), {"member", "update", Id((moved + 1) % 3), absl::StrCat("--peer-urls=", url)});
  EXPECT_EQ(taken.output, "Error: etcdserver: Peer URLs already exists\n");
  cluster_->Kill(moved);
  ExpectWritesGoOn();
  cluster_->set_peer_url(moved, url);
  cluster_->Restart(moved);
  cluster_->WaitUntilServing(moved);
  EXPECT_TRUE(absl::StrContains(Stele(Addresses(), {"member", "list"}), url));
  Finish();
}

// The member that is asked learns of the change while the leader's answer is on its way.
TEST_F(MembershipTest, AFollowerPassesOnAChangeOfTheLeadersPeerUrls) {
  Start(3);
  const int leader = cluster_->Leader();
  const int asked = (leader + 1) % 3;
  const std::string& url = cluster_->peer_url(leader);
  for (int i = 0; i < Scaled(20); ++i) {
    const std::string urls = i % 2 == 0 ? absl::StrCat(url, ",http://127.0.0.1:1") : url;
    const CommandOutcome outcome =
        RunStele({cluster_->address(asked)},
                 {"member", "update", Id(leader), absl::StrCat("--peer-urls=", urls)});
    EXPECT_EQ(outcome.exit_code, 0) << outcome.output;
  }
  Finish();
}

TEST_F(MembershipTest, JoiningSurvivesKillsAndRefusesWhatDoesNotFit) {
  Start(3);
  const int joiner = Add("m3");
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(WaitFor(kPatience, [&] {
      return std::filesystem::exists(cluster_->data_dir(joiner) / "member" / "wal");
    }));
    cluster_->Kill(joiner);
    cluster_->Restart(joiner);
  }
  cluster_->WaitUntilServing(joiner);
  inside_.push_back(joiner);
  load_->SetAddresses(Addresses());

  const auto refusal = [this](const std::string& name, const std::string& initial_cluster) {
    const int stranger = cluster_->Prepare(name);
    cluster_->Join(stranger,
                   absl::StrCat(initial_cluster, ",", name, "=", cluster_->peer_url(stranger)));
    EXPECT_EQ(cluster_->process(stranger).WaitForExit(kPatience), 1);
    return cluster_->process(stranger).Output();
  };
  std::vector<std::string> founders;
  for (int i = 0; i < 3; ++i) founders.push_back(absl::StrCat("m", i, "=", cluster_->peer_url(i)));
  const std::string three = absl::StrJoin(founders, ",");
  const std::string four = absl::StrCat(three, ",m3=", cluster_->peer_url(joiner));
  EXPECT_TRUE(absl::StrContains(refusal("x", four), "member count is unequal"));
  EXPECT_TRUE(absl::StrContains(refusal("y", three), "unmatched member"));
  EXPECT_TRUE(absl::StrContains(refusal("z", "m9=http://127.0.0.1:1"),
                                "cannot fetch cluster info from peer urls"));

  // Its data is its promise: without it, it must not come back under its old id.
  const std::string id = Id(joiner);
  cluster_->Kill(joiner);
  std::filesystem::remove_all(cluster_->data_dir(joiner));
  cluster_->Restart(joiner);
  cluster_->WaitUntilServing(joiner);
  ids_.clear();
  EXPECT_NE(Id(joiner), id);
  ExpectWritesGoOn();
  Finish();
}

}  // namespace
}  // namespace stele::process
