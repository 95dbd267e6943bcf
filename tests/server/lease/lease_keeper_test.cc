#include "src/server/lease/lease_keeper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <optional>

#include "src/server/replication/entry_effects.h"
#include "src/server/rpc/errors.h"
#include "tests/server/fake_clock.h"

namespace stele::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A store that holds leases and nothing else.
class LeaseView final : public storage::ReadView {
 public:
  explicit LeaseView(std::vector<storage::LeaseChange> leases,
                     std::vector<stelepb::Setting> settings = {})
      : leases_(std::move(leases)), settings_(std::move(settings)) {}
  std::vector<stelepb::Setting> Settings(std::string_view) const override { return settings_; }
  raft::Index applied_index() const override { return {}; }
  std::int64_t current_revision() const override { return 1; }
  std::int64_t compact_revision() const override { return -1; }
  absl::Status Range(const etcdserverpb::RangeRequest&,
                     etcdserverpb::RangeResponse*) const override {
    return absl::UnimplementedError("");
  }
  absl::Status ReadOnlyTxn(const etcdserverpb::TxnRequest&, storage::RangeBounds /*bounds*/,
                           etcdserverpb::TxnResponse*) const override {
    return absl::UnimplementedError("");
  }
  absl::Status ReadEvents(std::string_view, std::string_view, std::int64_t, bool, std::size_t,
                          std::size_t, std::vector<storage::EventBatch>*,
                          std::int64_t*) const override {
    return absl::UnimplementedError("");
  }
  std::optional<storage::LeaseChange> Lease(std::int64_t) const override { return std::nullopt; }
  std::vector<storage::LeaseChange> Leases() const override { return leases_; }
  std::vector<std::string> LeaseKeys(std::int64_t) const override { return {}; }
  std::vector<stelepb::MemberRecord> Members() const override { return {}; }

 private:
  const std::vector<storage::LeaseChange> leases_;
  const std::vector<stelepb::Setting> settings_;
};

class FakeProposer final : public Proposer {
 public:
  void Propose(stelepb::Command* command, Done done) override {
    commands.push_back(*command);
    dones.push_back(std::move(done));
  }
  std::vector<stelepb::Command> commands;
  std::vector<Done> dones;
};

// Linearizable reads wait until the test confirms leadership.
class FakeReader final : public Reader {
 public:
  void Linearizable(Done done) override { waiting.push_back(std::move(done)); }
  View Serializable() override { return std::make_shared<LeaseView>(leases, settings); }
  void Confirm() {
    std::vector<Done> all;
    all.swap(waiting);
    for (Done& done : all) done(Serializable());
  }
  std::vector<storage::LeaseChange> leases;
  std::vector<stelepb::Setting> settings;
  std::vector<Done> waiting;
};

class FakeForwarder final : public LeaseForwarder {
 public:
  void Ask(raft::NodeId leader, std::int64_t, bool, LeaseClock::Done done) override {
    asked.push_back(leader.value);
    dones.push_back(std::move(done));
  }
  void HandOver(raft::NodeId, LeaseHandover handover) override {
    handovers.push_back(std::move(handover));
  }
  std::vector<LeaseHandover> handovers;
  std::vector<std::uint64_t> asked;
  std::vector<LeaseClock::Done> dones;
};

class LeaseKeeperTest : public ::testing::Test {
 protected:
  explicit LeaseKeeperTest(absl::Duration checkpoint_interval = {})
      : keeper_(KeeperOptions(checkpoint_interval), &clock_, &proposer_, &reader_, &forwarder_) {}

  LeaseKeeper::Options KeeperOptions(absl::Duration checkpoint_interval) {
    LeaseKeeper::Options options;
    options.is_stalled = [this] { return is_stalled_; };
    options.checkpoint_interval = checkpoint_interval;
    options.confirm_renewal = [this](std::int64_t, Reader::Done done, Reads::OnHeld on_held,
                                     Reads::Witness) {
      reader_.Linearizable(std::move(done));
      on_held_ = std::move(on_held);
    };
    return options;
  }
  // As the leader, takes a renewal of a lease whose revoke it does not get applied.
  void HoldRenewal() {
    BecomeLeader(4);
    Grant(7, 10);
    Ask(7, true);
    on_held_({raft::NodeId{1}, raft::NodeId{2}, raft::NodeId{3}, raft::NodeId{4}});
    Run();
  }

  void BecomeLeader(std::uint64_t term) {
    keeper_.OnRoleChange({raft::Role::kLeader, raft::NodeId{1}, raft::Term{term}});
    Run();
  }
  void Follow(std::uint64_t leader) {
    keeper_.OnRoleChange({raft::Role::kFollower, raft::NodeId{leader}, raft::Term{9}});
    Run();
  }
  void Grant(std::int64_t id, std::int64_t ttl) {
    keeper_.OnLeaseChanges({{storage::LeaseChange::Kind::kGranted, id, ttl}});
    Run();
  }
  void Revoked(std::int64_t id) {
    keeper_.OnLeaseChanges({{storage::LeaseChange::Kind::kRevoked, id, 0}});
    Run();
  }
  void Ask(std::int64_t id, bool renew, bool from_peer = false) {
    auto done = [this](const absl::StatusOr<LeaseAnswer>& answer) { answers_.push_back(answer); };
    if (from_peer) {
      keeper_.AnswerPeer(id, renew, done);
    } else {
      keeper_.Ask(id, renew, done);
    }
    Run();
  }
  void Run() {
    while (keeper_.RunOnce()) {
    }
  }
  // In steps that a running process would take, so that it does not look like a pause.
  void Pass(absl::Duration time) {
    for (absl::Duration left = time; left > absl::ZeroDuration(); left -= absl::Milliseconds(250)) {
      clock_.Advance(std::min(left, absl::Milliseconds(250)));
      Run();
    }
  }

  FakeClock clock_;
  FakeProposer proposer_;
  FakeReader reader_;
  FakeForwarder forwarder_;
  Reads::OnHeld on_held_;  // of the last renewal
  bool is_stalled_ = false;
  LeaseKeeper keeper_;
  std::vector<absl::StatusOr<LeaseAnswer>> answers_;
};

TEST_F(LeaseKeeperTest, TheLeaderProposesTheRevokeOfWhatRanOut) {
  BecomeLeader(4);
  Grant(7, 10);
  Pass(absl::Seconds(10) - absl::Milliseconds(250));
  EXPECT_THAT(proposer_.commands, IsEmpty());
  Pass(absl::Milliseconds(250));
  ASSERT_EQ(proposer_.commands.size(), 1u);
  EXPECT_EQ(proposer_.commands[0].lease_revoke().id(), 7);
  EXPECT_EQ(proposer_.commands[0].lease_revoke().expired_in_term(), 4u);
}

// So that they do not flood the log; the revokes that are applied meanwhile change nothing of it.
TEST_F(LeaseKeeperTest, LeasesThatEndTogetherDieABatchAtATime) {
  const std::size_t batch = LeaseKeeper::Options().expiries_per_interval;
  BecomeLeader(4);
  for (std::size_t id = 1; id <= 3 * batch; ++id) Grant(static_cast<std::int64_t>(id), 10);
  Pass(absl::Seconds(10));
  ASSERT_EQ(proposer_.commands.size(), batch);
  Revoked(proposer_.commands[0].lease_revoke().id());
  EXPECT_EQ(proposer_.commands.size(), batch);
  Pass(LeaseKeeper::Options().expiry_interval);
  EXPECT_EQ(proposer_.commands.size(), 2 * batch);
}

TEST_F(LeaseKeeperTest, LeasesAreListedSoonestFirst) {
  std::vector<std::int64_t> listed;
  const auto list = [&] {
    keeper_.List([&listed](std::vector<std::int64_t> ids) { listed = std::move(ids); });
    Run();
  };
  BecomeLeader(4);
  list();
  EXPECT_THAT(listed, IsEmpty());
  Grant(1, 60);
  Grant(2, 10);
  Grant(3, 30);
  list();
  EXPECT_THAT(listed, ElementsAre(2, 3, 1));
  Revoked(3);
  list();
  EXPECT_THAT(listed, ElementsAre(2, 1));
}

TEST_F(LeaseKeeperTest, AFollowerNeverProposes) {
  Follow(2);
  Grant(7, 2);
  Pass(absl::Seconds(60));
  EXPECT_THAT(proposer_.commands, IsEmpty());
}

TEST_F(LeaseKeeperTest, ARenewalIsAnsweredOnlyAfterLeadershipIsConfirmed) {
  BecomeLeader(4);
  Grant(7, 10);
  Pass(absl::Seconds(9));
  Ask(7, true);
  EXPECT_THAT(answers_, IsEmpty());
  reader_.Confirm();
  Run();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0]->granted_seconds, 10);
  Pass(absl::Seconds(9));
  EXPECT_THAT(proposer_.commands, IsEmpty()) << "it was given its whole TTL again";
}

TEST_F(LeaseKeeperTest, ARenewalThatCameInTimeMayWaitBeyondTheDeadline) {
  BecomeLeader(4);
  Grant(7, 10);
  Pass(absl::Seconds(9));
  Ask(7, true);
  Pass(absl::Seconds(5));
  EXPECT_THAT(proposer_.commands, IsEmpty());
  reader_.Confirm();
  Run();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0]->granted_seconds, 10);
}

TEST_F(LeaseKeeperTest, RemainingTimeIsInWholeSecondsRoundedDown) {
  BecomeLeader(4);
  Grant(7, 10);
  Pass(absl::Milliseconds(1250));
  Ask(7, false);
  reader_.Confirm();
  Run();
  EXPECT_EQ(answers_.at(0)->remaining_seconds, 8);
  EXPECT_EQ(answers_.at(0)->granted_seconds, 10);
}

TEST_F(LeaseKeeperTest, AnUnknownLeaseIsNotFound) {
  BecomeLeader(4);
  Ask(8, true);
  reader_.Confirm();
  Run();
  EXPECT_FALSE(answers_.at(0)->found);
}

TEST_F(LeaseKeeperTest, WhoeverAsksForADyingLeaseLearnsOfItsDeath) {
  BecomeLeader(4);
  Grant(7, 2);
  Pass(absl::Seconds(2));
  Ask(7, true);
  reader_.Confirm();
  Run();
  EXPECT_THAT(answers_, IsEmpty());
  Revoked(7);
  Pass(absl::Milliseconds(250));
  reader_.Confirm();
  Run();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_FALSE(answers_[0]->found);
}

TEST_F(LeaseKeeperTest, AFollowerAsksItsLeaderAndAsksAgainWhenThatFails) {
  Follow(2);
  Ask(7, true);
  EXPECT_THAT(forwarder_.asked, ElementsAre(2));
  forwarder_.dones[0](absl::UnavailableError("connection lost"));
  Follow(3);
  Pass(absl::Milliseconds(250));
  EXPECT_THAT(forwarder_.asked, ElementsAre(2, 3));
  forwarder_.dones[1](LeaseAnswer{true, 5, 5});
  Run();
  EXPECT_EQ(answers_.at(0)->granted_seconds, 5);
}

TEST_F(LeaseKeeperTest, AFollowerAsksItsLeaderOnlySoMuchAtOnce) {
  Follow(2);
  constexpr std::size_t kQuestions = 1000;
  for (std::size_t i = 0; i < kQuestions; ++i) Ask(7, true);
  EXPECT_EQ(forwarder_.asked.size(), 800u);
  for (std::size_t i = 0; i < kQuestions; ++i) {
    ASSERT_LT(i, forwarder_.dones.size());
    forwarder_.dones[i](LeaseAnswer{true, 5, 5});
    Run();
  }
  EXPECT_EQ(forwarder_.asked.size(), kQuestions);
  EXPECT_EQ(answers_.size(), kQuestions);
}

TEST_F(LeaseKeeperTest, QuestionsForDyingLeasesDoNotKeepAFollowerFromAskingForOthers) {
  BecomeLeader(4);
  Grant(7, 2);
  Pass(absl::Seconds(2));
  Ask(7, true, /*from_peer=*/true);
  reader_.Confirm();
  Run();
  const absl::Status ends = answers_.at(0).status();
  EXPECT_FALSE(ends.ok()) << "at once";
  answers_.clear();

  Follow(2);
  for (int i = 0; i < 800; ++i) Ask(7, true);
  for (int i = 0; i < 800; ++i) forwarder_.dones.at(static_cast<std::size_t>(i))(ends);
  Pass(absl::Seconds(1));
  EXPECT_EQ(forwarder_.asked.size(), 800U) << "nothing new can be heard";
  Ask(8, true);
  EXPECT_EQ(forwarder_.asked.size(), 801U);
  forwarder_.dones.back()(LeaseAnswer{true, 5, 5});
  Revoked(7);
  Pass(absl::Milliseconds(250));
  EXPECT_EQ(forwarder_.asked.size(), 1601U);
  for (std::size_t i = 801; i < 1601; ++i) forwarder_.dones.at(i)(ends);
  Grant(7, 2);
  Pass(absl::Milliseconds(250));
  Follow(3);
  EXPECT_EQ(forwarder_.asked.size(), 2401U) << "a new leader gives them more time";
}

TEST_F(LeaseKeeperTest, WhatWaitsToBeAskedTimesOut) {
  Follow(2);
  for (int i = 0; i < 801; ++i) Ask(7, true);
  Pass(absl::Seconds(8));
  forwarder_.dones[0](LeaseAnswer{true, 5, 5});
  Run();
  ASSERT_EQ(answers_.size(), 2u);
  EXPECT_EQ(answers_[1].status(), TimeoutError());
}

TEST_F(LeaseKeeperTest, AQuestionOfAnotherMemberIsNeverPassedOn) {
  Follow(2);
  Ask(7, true, /*from_peer=*/true);
  EXPECT_THAT(forwarder_.asked, IsEmpty());
  EXPECT_EQ(answers_.at(0).status(), NotLeaderError());
}

TEST_F(LeaseKeeperTest, ALeaderThatCannotApplyARevokeLearnsItsOutcomeFromTheOthers) {
  HoldRenewal();
  ASSERT_THAT(forwarder_.asked, ElementsAre(2, 3, 4));
  forwarder_.dones[0](TimeoutError());
  Run();
  EXPECT_THAT(answers_, IsEmpty());
  forwarder_.dones[1](LeaseAnswer{});
  Run();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_FALSE(answers_[0].value().found);
  forwarder_.dones[2](LeaseAnswer{});
  reader_.Confirm();
  Run();
  EXPECT_EQ(answers_.size(), 1u);
}

TEST_F(LeaseKeeperTest, ARevokeThatApplyRefusesEndsNoLease) {
  HoldRenewal();
  for (LeaseClock::Done& done : forwarder_.dones) done(NotLeaderError());
  Run();
  EXPECT_THAT(answers_, IsEmpty());
  reader_.Confirm();
  Run();
  EXPECT_TRUE(answers_.at(0).value().found);
}

TEST_F(LeaseKeeperTest, AFollowerSaysThatALeaseIsGoneOnlyAfterALinearizableRead) {
  Follow(2);
  Grant(7, 10);
  Ask(7, false, /*from_peer=*/true);
  Ask(8, false, /*from_peer=*/true);
  EXPECT_THAT(answers_, IsEmpty());
  Revoked(7);
  Grant(8, 10);
  reader_.Confirm();
  Run();
  ASSERT_EQ(answers_.size(), 2u);
  EXPECT_FALSE(answers_[0].value().found);
  EXPECT_EQ(answers_[1].status(), NotLeaderError());
}

TEST_F(LeaseKeeperTest, WithoutALeaderAQuestionWaitsAndTimesOut) {
  Ask(7, true);
  Pass(absl::Seconds(7) + absl::Milliseconds(250));
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0].status(), TimeoutError());
}

TEST_F(LeaseKeeperTest, ANewLeaderGivesEveryLeaseItsWholeTtlAndAnElectionTimeout) {
  Follow(2);
  Grant(7, 10);
  Pass(absl::Seconds(9));
  BecomeLeader(5);
  Pass(absl::Seconds(10));
  EXPECT_THAT(proposer_.commands, IsEmpty());
  Pass(absl::Seconds(1));
  EXPECT_EQ(proposer_.commands.size(), 1u);
}

TEST_F(LeaseKeeperTest, AfterAPauseOfTheProcessNobodyDiesForNotHavingRenewed) {
  BecomeLeader(4);
  Grant(7, 10);
  clock_.Advance(absl::Seconds(30));
  Run();
  EXPECT_THAT(proposer_.commands, IsEmpty());
  Pass(absl::Seconds(10));
  EXPECT_EQ(proposer_.commands.size(), 1u);
}

TEST_F(LeaseKeeperTest, APauseExtendsALeaseOnlyByItsLength) {
  BecomeLeader(4);
  Grant(7, 10);
  Pass(absl::Seconds(6));
  // The keeper sleeps as planned, and the process is then paused for 3 s.
  clock_.Advance(keeper_.IdleTime() + absl::Seconds(3));
  Run();
  Pass(absl::Milliseconds(3250));
  EXPECT_THAT(proposer_.commands, IsEmpty());
  Pass(absl::Milliseconds(250));
  EXPECT_EQ(proposer_.commands.size(), 1u) << "13 s after the grant";
}

TEST_F(LeaseKeeperTest, ALeaseKeepsOnlyItsLastSecondsWhileWritesStall) {
  BecomeLeader(4);
  Grant(7, 20);
  is_stalled_ = true;
  Pass(absl::Seconds(35));
  is_stalled_ = false;
  Pass(absl::Milliseconds(2500));
  EXPECT_THAT(proposer_.commands, IsEmpty());
  Pass(absl::Seconds(1));
  EXPECT_EQ(proposer_.commands.size(), 1u);
}

TEST_F(LeaseKeeperTest, ALeaseDoesNotAgeWhileRenewalsAreHeld) {
  BecomeLeader(4);
  Grant(7, 20);
  keeper_.set_renewals_held(true);
  Pass(absl::Seconds(35));
  keeper_.set_renewals_held(false);
  Pass(absl::Seconds(19));
  EXPECT_THAT(proposer_.commands, IsEmpty());
  Pass(absl::Seconds(2));
  EXPECT_EQ(proposer_.commands.size(), 1u);
}

TEST_F(LeaseKeeperTest, ALeaseExpiresEvenIfEverySleepEndsInAPause) {
  BecomeLeader(4);
  Grant(7, 10);
  const auto run_half_a_second_then_pause = [this] {
    clock_.Advance(absl::Milliseconds(500) + absl::Seconds(2));
    Run();
  };
  for (int round = 0; round < 19; ++round) run_half_a_second_then_pause();
  EXPECT_THAT(proposer_.commands, IsEmpty());
  run_half_a_second_then_pause();
  EXPECT_EQ(proposer_.commands.size(), 1u);
}

TEST_F(LeaseKeeperTest, ALeaderThatIsDeposedInAPauseHandsOverWhatIsLeft) {
  BecomeLeader(4);
  Grant(7, 10);
  Pass(absl::Seconds(6));
  clock_.Advance(keeper_.IdleTime() + absl::Seconds(3));
  Follow(2);
  ASSERT_EQ(forwarder_.handovers.size(), 1U);
  EXPECT_EQ(forwarder_.handovers[0].term, raft::Term{4});
  EXPECT_THAT(forwarder_.handovers[0].remaining,
              ElementsAre(std::pair(std::int64_t{7}, absl::Milliseconds(3500))));
  Pass(absl::Seconds(5));
  BecomeLeader(10);
  Follow(2);
  EXPECT_EQ(forwarder_.handovers.size(), 1U) << "no pause came before this one";
}

TEST_F(LeaseKeeperTest, ALeaderThatStopsLeavesItsClientsTheWholeTtl) {
  BecomeLeader(4);
  Grant(7, 10);
  Pass(absl::Seconds(6));
  keeper_.OnStopping();
  keeper_.OnRoleChange(
      {raft::Role::kFollower, raft::NodeId{2}, raft::Term{5}, /*is_planned=*/true});
  Run();
  EXPECT_THAT(forwarder_.handovers, IsEmpty());
}

TEST_F(LeaseKeeperTest, AHandoverShortensOnlyWhatWasNotPromisedSince) {
  for (const std::int64_t id : {7, 8, 9}) Grant(id, 10);
  Pass(absl::Seconds(9));
  Revoked(9);
  Grant(9, 10);  // the former leader still knows the first lease with this id
  BecomeLeader(5);
  Ask(8, /*renew=*/true);
  reader_.Confirm();
  const absl::Duration left = absl::Seconds(3);
  keeper_.OnHandover({raft::Term{4}, {{7, left}, {8, left}, {9, left}}});
  Run();
  Pass(left - absl::Milliseconds(250));
  EXPECT_THAT(proposer_.commands, IsEmpty());
  Pass(absl::Milliseconds(250));
  ASSERT_EQ(proposer_.commands.size(), 1U);
  EXPECT_EQ(proposer_.commands[0].lease_revoke().id(), 7);
  Pass(absl::Milliseconds(6750));
  EXPECT_EQ(proposer_.commands.size(), 1U);
}

TEST_F(LeaseKeeperTest, AHandoverCountsForTheGrantsThatItsSenderKnew) {
  const auto granted = storage::LeaseChange::Kind::kGranted;
  keeper_.OnLeaseChanges({{granted, 7, 10, raft::Index{20}}, {granted, 8, 10, raft::Index{21}}});
  BecomeLeader(5);
  const absl::Duration left = absl::Seconds(3);
  keeper_.OnHandover({raft::Term{4}, {{7, left}, {8, left}}, raft::Index{20}});
  Run();
  Pass(absl::Seconds(9));
  ASSERT_EQ(proposer_.commands.size(), 1U);
  EXPECT_EQ(proposer_.commands[0].lease_revoke().id(), 7);
}

TEST_F(LeaseKeeperTest, AHandoverIsIgnoredIfAnotherLeaderMayHaveComeBetween) {
  Grant(7, 10);
  Pass(absl::Seconds(9));
  BecomeLeader(6);
  keeper_.OnHandover({raft::Term{4}, {{7, absl::Seconds(1)}}});
  Pass(absl::Seconds(10));
  EXPECT_THAT(proposer_.commands, IsEmpty());
}

TEST_F(LeaseKeeperTest, ARevokeThatFailedIsProposedAgain) {
  BecomeLeader(4);
  Grant(7, 2);
  Pass(absl::Seconds(2));
  // It got lost; then an alarm forbids writes for a while.
  for (const absl::Status& failure : {TimeoutError(), absl::DataLossError("etcdserver: corrupt")}) {
    const std::size_t proposed = proposer_.commands.size();
    storage::CommandResult result;
    result.status = failure;
    proposer_.dones.back()(result);
    Pass(absl::Seconds(1));
    EXPECT_EQ(proposer_.commands.size(), proposed + 1) << failure;
  }
}

// Seed 76 of the full tier: what a leader proposed in one term failed when it led in another, after
// a renewal there had been answered.
TEST_F(LeaseKeeperTest, ARevokeThatFailsInALaterTermKillsNobody) {
  BecomeLeader(4);
  Grant(7, 5);
  Pass(absl::Seconds(5));
  ASSERT_EQ(proposer_.commands.size(), 1u);
  Follow(2);
  BecomeLeader(10);
  Ask(7, true);
  reader_.Confirm();
  Run();
  ASSERT_TRUE(answers_.at(0)->found);
  storage::CommandResult lost;
  lost.status = TimeoutError();
  proposer_.dones.at(0)(lost);
  Pass(absl::Seconds(5) - absl::Milliseconds(250));
  EXPECT_EQ(proposer_.commands.size(), 1u) << "it was promised five seconds";
}

TEST_F(LeaseKeeperTest, AfterAPauseARevokeUnderWayStillCounts) {
  BecomeLeader(4);
  Grant(7, 2);
  Pass(absl::Seconds(2));
  ASSERT_EQ(proposer_.commands.size(), 1u);
  clock_.Advance(absl::Seconds(30));
  Ask(7, true);
  reader_.Confirm();
  Run();
  EXPECT_THAT(answers_, IsEmpty()) << "the revoke may be applied at any moment";
}

TEST_F(LeaseKeeperTest, AReplacedStoreBringsItsOwnLeases) {
  BecomeLeader(4);
  Grant(7, 2);
  reader_.leases = {{storage::LeaseChange::Kind::kGranted, 8, 5}};
  keeper_.OnStoreReplaced();
  Run();
  Pass(absl::Seconds(6));
  ASSERT_EQ(proposer_.commands.size(), 1u);
  EXPECT_EQ(proposer_.commands[0].lease_revoke().id(), 8);
}

class LeaseCheckpointTest : public LeaseKeeperTest {
 protected:
  LeaseCheckpointTest() : LeaseKeeperTest(absl::Seconds(30)) {}

  void Settle() {
    for (int i = 0; i < 3; ++i) {
      reader_.Confirm();
      Pass(absl::Milliseconds(60));
    }
  }
  void Resolve(const absl::Status& status) {
    storage::CommandResult result;
    result.status = status;
    proposer_.dones.back()(result);
    Settle();
  }
  // The seconds that a lease of 1000 s, granted at index 5, has left under a leader of term 4.
  std::int64_t LeftAfter(const LeaseCheckpoint& checkpoint) {
    Follow(2);
    Revoked(7);
    keeper_.OnLeaseChanges({{storage::LeaseChange::Kind::kGranted, 7, 1000, {5}}});
    reader_.settings.assign(1, {});
    reader_.settings[0].set_name(kLeaseCheckpointSetting);
    reader_.settings[0].set_value(EncodeLeaseCheckpoint(checkpoint));
    BecomeLeader(4);
    Ask(7, false);
    Settle();
    return answers_.back()->remaining_seconds;
  }
};

TEST_F(LeaseCheckpointTest, OnlyThatOfThePreviousLeaderAboutTheSameGrantCounts) {
  EXPECT_EQ(LeftAfter({0, {3}, {5}, {{7, 1000, 100}}}), 101);
  EXPECT_EQ(LeftAfter({0, {2}, {5}, {{7, 1000, 100}}}), 1000);
  EXPECT_EQ(LeftAfter({0, {3}, {4}, {{7, 1000, 100}}}), 1000);
  EXPECT_EQ(LeftAfter({0, {3}, {5}, {{7, 900, 100}}}), 1000);
  EXPECT_EQ(LeftAfter({9, {3}, {5}, {{7, 1000, 100}}}), 1000);
}

TEST_F(LeaseCheckpointTest, ARenewalWaitsUntilNoCheckpointCanListItsLease) {
  BecomeLeader(4);
  Grant(7, 1000);
  Pass(absl::Seconds(31));
  Settle();
  ASSERT_EQ(proposer_.commands.size(), 1U);
  Resolve(TimeoutError());
  Ask(7, true);
  Settle();
  EXPECT_THAT(answers_, IsEmpty());
  ASSERT_EQ(proposer_.commands.size(), 2U);
  EXPECT_THAT(DecodeLeaseCheckpoint(proposer_.commands[1].setting().value())->entries, IsEmpty());
  Resolve(absl::OkStatus());
  ASSERT_EQ(answers_.size(), 1U);
  EXPECT_EQ(answers_[0]->remaining_seconds, 1000);
}

}  // namespace
}  // namespace stele::server
