#include "src/server/replication/proposals.h"

#include <gtest/gtest.h>

#include <vector>

#include "src/server/rpc/errors.h"
#include "tests/server/fake_clock.h"

namespace stele::server {
namespace {

class ProposalsTest : public ::testing::Test {
 protected:
  ProposalsTest() : proposals_({absl::Seconds(7), 1000, 2}, &clock_, 41) {
    proposals_.set_submit(
        [this](std::uint64_t id, const raft::Payload&) { submitted_.push_back(id); });
  }

  void Propose(const std::string& value = "v") {
    stelepb::Command command;
    command.mutable_put()->set_key("k");
    command.mutable_put()->set_value(value);
    proposals_.Propose(&command, [this](const storage::CommandResult& result) {
      outcomes_.push_back(result.status);
    });
  }

  static storage::CommandResult ResultOf(std::uint64_t id) {
    storage::CommandResult result;
    result.request_id = id;
    return result;
  }

  FakeClock clock_;
  std::vector<std::uint64_t> submitted_;
  std::vector<absl::Status> outcomes_;
  Proposals proposals_;
};

TEST_F(ProposalsTest, ResolvesTheOneWhoWaitsAndNobodyElse) {
  Propose();
  std::vector<storage::CommandResult> results;
  results.push_back(ResultOf(submitted_[0] + 100));
  results.push_back(ResultOf(submitted_[0]));
  results.push_back(ResultOf(submitted_[0]));
  proposals_.Resolve(std::move(results));
  EXPECT_EQ(outcomes_, std::vector<absl::Status>{absl::OkStatus()});
  EXPECT_EQ(proposals_.waiting(), 0u);
}

TEST_F(ProposalsTest, RefusesAKeyThatIsTooLongForTheMemory) {
  Proposals proposals({.key_bytes_max = [] { return 2000; }}, &clock_, 1);
  proposals.set_submit(
      [this](std::uint64_t id, const raft::Payload&) { submitted_.push_back(id); });
  stelepb::Command command;
  auto* const nested = command.mutable_txn()->add_failure()->mutable_request_txn();
  nested->add_success()->mutable_request_range()->set_key(std::string(5000, 'r'));
  auto* const put = nested->add_success()->mutable_request_put();
  for (const std::size_t length : {2000U, 2001U}) {
    put->set_key(std::string(length, 'k'));
    proposals.Propose(&command, [this](const storage::CommandResult& result) {
      outcomes_.push_back(result.status);
    });
  }
  EXPECT_EQ(submitted_.size(), 1U);
  ASSERT_EQ(outcomes_.size(), 1U);
  EXPECT_TRUE(absl::IsResourceExhausted(outcomes_[0]));
}

TEST_F(ProposalsTest, TimesOutWithAnUnknownOutcome) {
  Propose();
  clock_.Advance(absl::Seconds(7) - absl::Milliseconds(1));
  proposals_.ExpireOverdue();
  EXPECT_TRUE(outcomes_.empty());
  clock_.Advance(absl::Milliseconds(1));
  proposals_.ExpireOverdue();
  EXPECT_EQ(outcomes_, std::vector<absl::Status>{TimeoutError()});
}

TEST_F(ProposalsTest, ATimeoutAfterALostLeaderSaysSo) {
  Propose();
  clock_.Advance(absl::Seconds(1));
  proposals_.OnLeaderLost();
  clock_.Advance(absl::Seconds(6));
  proposals_.ExpireOverdue();
  EXPECT_EQ(outcomes_, std::vector<absl::Status>{TimeoutDueToLeaderFailError()});
}

TEST_F(ProposalsTest, TimesEachProposalUntilItIsAppliedOrGivenUp) {
  Propose();
  Propose();
  clock_.Advance(absl::Milliseconds(250));
  std::vector<storage::CommandResult> results;
  results.push_back(ResultOf(submitted_[0]));
  results.back().status = absl::NotFoundError("applied all the same");
  proposals_.Resolve(std::move(results));
  Propose();
  clock_.Advance(absl::Milliseconds(750));
  proposals_.Refuse(submitted_[2], StoppedError());
  clock_.Advance(absl::Seconds(6));
  proposals_.ExpireOverdue();
  ASSERT_EQ(kProposalTypes[0], "Put");
  const RequestSeconds& puts = proposals_.meters().by_type[0];
  EXPECT_DOUBLE_EQ(puts.succeeded.Read().sum, 0.25);
  EXPECT_DOUBLE_EQ(puts.failed.Read().sum, 7.75);
}

TEST_F(ProposalsTest, BoundsWhatWaits) {
  Propose();
  Propose();
  Propose();
  EXPECT_EQ(outcomes_, std::vector<absl::Status>{TooManyRequestsError()});
  EXPECT_EQ(submitted_.size(), 2u);
}

// As many clients may write large values as there are connections, and nobody leads.
TEST_F(ProposalsTest, BoundsTheBytesThatWait) {
  Proposals proposals({absl::Seconds(7), 1000, 100, 1500}, &clock_, 41);
  proposals.set_submit(
      [this](std::uint64_t id, const raft::Payload&) { submitted_.push_back(id); });
  const auto propose = [&] {
    stelepb::Command command;
    command.mutable_put()->set_key("k");
    command.mutable_put()->set_value(std::string(600, 'v'));
    proposals.Propose(&command, [this](const storage::CommandResult& result) {
      outcomes_.push_back(result.status);
    });
  };
  for (int i = 0; i < 3; ++i) propose();
  EXPECT_EQ(outcomes_, std::vector<absl::Status>{TooManyRequestsError()});
  std::vector<storage::CommandResult> results;
  results.push_back(ResultOf(submitted_[0]));
  proposals.Resolve(std::move(results));
  propose();
  EXPECT_EQ(submitted_.size(), 3U);
  clock_.Advance(absl::Seconds(7));
  proposals.ExpireOverdue();
  propose();
  EXPECT_EQ(outcomes_.back(), TooManyRequestsError()) << "they are in the queue still";
  proposals.OnTaken();
  propose();
  EXPECT_EQ(submitted_.size(), 4U);
}

// While a disk hangs, nobody takes what is submitted, however often its clients give up.
TEST_F(ProposalsTest, WhatIsOverdueTakesRoomUntilItIsTaken) {
  Propose();
  Propose();
  clock_.Advance(absl::Seconds(7));
  proposals_.ExpireOverdue();
  Propose();
  EXPECT_EQ(outcomes_.back(), TooManyRequestsError());
  proposals_.OnTaken();
  Propose();
  EXPECT_EQ(submitted_.size(), 3u);
}

TEST_F(ProposalsTest, RefusesALargeCommandBeforeAnybodySeesIt) {
  Propose(std::string(2000, 'x'));
  EXPECT_EQ(outcomes_, std::vector<absl::Status>{RequestTooLargeError()});
  EXPECT_TRUE(submitted_.empty());
}

TEST_F(ProposalsTest, CompressesATransactionOnlyUnderItsRuleAndLimitsItsPlainSize) {
  stelepb::Command sent;
  proposals_.set_submit([&sent](std::uint64_t, const raft::Payload& bytes) {
    ASSERT_TRUE(sent.ParseFromString(std::string(bytes.view())));
  });
  const auto propose = [this](storage::ApplyRule rule, std::size_t size) {
    stelepb::Command command;
    command.mutable_txn()->add_success()->mutable_request_put()->set_key(std::string(size, 'x'));
    proposals_.set_apply_rule(rule);
    proposals_.Propose(&command, [this](const storage::CommandResult& result) {
      outcomes_.push_back(result.status);
    });
  };
  propose(storage::ApplyRule::kPackedTxns, 2000);
  EXPECT_EQ(outcomes_, std::vector<absl::Status>{RequestTooLargeError()});
  propose(storage::ApplyRule::kRevocations, 900);
  EXPECT_TRUE(sent.has_txn());
  propose(storage::ApplyRule::kPackedTxns, 900);
  EXPECT_TRUE(sent.has_packed_txn());
}

TEST_F(ProposalsTest, ShutdownLeavesNobodyWaiting) {
  Propose();
  proposals_.Shutdown();
  Propose();
  EXPECT_EQ(outcomes_, (std::vector<absl::Status>{StoppedError(), StoppedError()}));
}

}  // namespace
}  // namespace stele::server
