// The loop around the core of a follower, with nothing else around it.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "src/raft/raw_node.h"
#include "src/server/replication/entry_effects.h"
#include "src/server/replication/proposals.h"
#include "src/server/replication/raft_loop.h"
#include "src/server/replication/reads.h"
#include "src/storage/wal/log_store.h"
#include "tests/server/fake_clock.h"
#include "tests/sim/sim_file_system.h"

namespace stele::server {
namespace {

// Brings nothing to anybody; proposals are said to be left.
class NoTransport final : public Transport {
 public:
  void Send(std::vector<raft::Message> messages) override {
    for (raft::Message& message : messages) {
      auto* forwarded = std::get_if<raft::ForwardedProposal>(&message.body);
      sent_.push_back(message);
      if (forwarded == nullptr) continue;
      ++forwarded_;
      loop_->Post(ReturnedInput{std::move(*forwarded)});
    }
  }
  void set_loop(RaftLoop* loop) { loop_ = loop; }
  int forwarded() const { return forwarded_; }
  template <class Body>
  std::ptrdiff_t Sent() const {
    return std::ranges::count_if(sent_, [](const raft::Message& message) {
      return std::holds_alternative<Body>(message.body);
    });
  }

 private:
  RaftLoop* loop_ = nullptr;
  int forwarded_ = 0;
  std::vector<raft::Message> sent_;
};

constexpr raft::NodeId kSelf{1};
constexpr raft::NodeId kLeader{2};
constexpr raft::Term kTerm{1};
constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;

// A follower with one room's worth of everything around it.
class FollowerTest : public ::testing::Test {
 protected:
  FollowerTest() {
    auto log = storage::LogStore::Create(&files_, "/log", {7, kSelf.value},
                                         {raft::EntryId{}, conf_}, storage::LogStoreOptions{})
                   .value();
    log_ = log.get();
    raft::Config config;
    config.id = kSelf;
    config.applies_unsynced = AppliesUnsynced;
    auto node = std::make_unique<raft::RawNode>(config, *log, log->hard_state(), conf_,
                                                raft::Index{}, [](std::uint64_t) { return 0; });
    RaftLoop::Outputs outputs;
    outputs.apply = [this](ApplyWork work, bool /*here*/) { work_.push_back(std::move(work)); };
    outputs.role_changed = [](const RaftLoop::RoleChange&) {};
    outputs.contradicted = [this](raft::Index committed) { contradicted_at_ = committed; };
    outputs.fail_stop = [](const absl::Status& status) { ADD_FAILURE() << status; };
    RaftLoop::Options options;
    options.retention.catch_up_entries = 0;
    options.wal.room_min = 16 * kMiB;
    options.wal.wants_release = [this] { ++releases_wanted_; };
    options.wal.lacks_room = [this] { disk_has_room_ = true; };
    loop_ =
        std::make_unique<RaftLoop>(options, std::move(node), std::move(log), &fence_, &transport_,
                                   &proposals_, &reads_, &clock_, std::move(outputs));
    transport_.set_loop(loop_.get());
    proposals_.set_submit([this](std::uint64_t request_id, raft::Payload data) {
      loop_->Post(ProposalInput{request_id, std::move(data)});
    });
  }

  void PostFromLeader(raft::MessageBody body, raft::Term term = kTerm) {
    std::vector<raft::Message> messages;
    messages.push_back({kLeader, kSelf, term, std::move(body)});
    loop_->Post(PeerInput{std::move(messages)});
  }

  void Put() {
    stelepb::Command command;
    command.mutable_put()->set_key("k");
    proposals_.Propose(&command,
                       [this](const storage::CommandResult& result) { answer_ = result.status; });
  }

  // The next change to the disk takes longer than a client waits. `meanwhile`: as it begins.
  void MakeDiskSlow(std::function<void()> meanwhile = [] {}) {
    files_.SetFaultHook([this, meanwhile = std::move(meanwhile)](const sim::FileOperation&) {
      if (!std::exchange(was_slow_, true)) {
        meanwhile();
        clock_.Advance(absl::Seconds(8));
      }
      return sim::DiskFault::kNone;
    });
  }

  // Whoever put was told that it timed out, and nothing went to the leader.
  void ExpectForgotten() const {
    EXPECT_TRUE(absl::IsUnavailable(answer_)) << answer_;
    EXPECT_EQ(transport_.forwarded(), 0);
  }

  const raft::ConfState conf_{.voters = {kSelf, kLeader, raft::NodeId{3}},
                              .voters_outgoing = {},
                              .learners = {},
                              .learners_next = {},
                              .auto_leave = false};
  FakeClock clock_;
  storage::FlushFence fence_;
  NoTransport transport_;
  Proposals proposals_{{}, &clock_, 1};
  Reads reads_{{}, &clock_, [] { return Reads::View(); }};
  sim::SimFileSystem files_{1};
  std::vector<ApplyWork> work_;
  absl::Status answer_;  // to Put
  bool was_slow_ = false;
  int releases_wanted_ = 0;
  bool disk_has_room_ = false;  // since the log has asked for it
  raft::Index contradicted_at_;
  const storage::LogStore* log_ = nullptr;  // the loop's
  std::unique_ptr<RaftLoop> loop_;
};

// An event loop runs brief passes, and must never wait for a disk.
class BriefPassTest : public FollowerTest {
 protected:
  BriefPassTest() {
    loop_->wal().set_wakes([] {}, [this] { loop_->Post(WalDoneInput{}); });
    raft::AppendEntries append;
    append.entries.push_back({{raft::Index{1}, kTerm}, raft::EntryType::kNormal, "x"});
    PostFromLeader(append);
    RunOwnThread();
    files_.SetFaultHook([this](const sim::FileOperation&) {
      ++disk_operations_;
      return sim::DiskFault::kNone;
    });
  }
  ~BriefPassTest() override { files_.SetFaultHook({}); }

  void RunOwnThread() {
    while (loop_->RunOnce() || loop_->wal().RunOnce()) {
    }
  }

  int disk_operations_ = 0;
};

TEST_F(BriefPassTest, HandsOnACommitAndForwardsAProposal) {
  PostFromLeader(raft::AppendEntries{{raft::Index{1}, kTerm}, raft::Index{1}, {}, true});
  EXPECT_FALSE(loop_->RunBriefly());
  EXPECT_EQ(work_.size(), 1U);
  Put();
  loop_->RunBriefly();
  EXPECT_EQ(transport_.forwarded(), 1);
  EXPECT_EQ(disk_operations_, 0);
}

TEST_F(BriefPassTest, LeavesEntriesToTheWalStageInTheirOrder) {
  for (const std::uint64_t index : {2U, 3U}) {
    PostFromLeader(
        raft::AppendEntries{{raft::Index{index - 1}, kTerm},
                            raft::Index{1},
                            {{{raft::Index{index}, kTerm}, raft::EntryType::kNormal, "y"}}});
    EXPECT_FALSE(loop_->RunBriefly());
  }
  EXPECT_EQ(disk_operations_, 0);
  RunOwnThread();
  EXPECT_EQ(log_->last_index(), raft::Index{3});
}

TEST_F(BriefPassTest, LeavesTheSyncOfANewTermToTheWalStage) {
  PostFromLeader(raft::Heartbeat{raft::Index{1}, 1}, raft::Term{5});
  EXPECT_FALSE(loop_->RunBriefly());
  EXPECT_EQ(transport_.Sent<raft::HeartbeatResponse>(), 0);
  EXPECT_EQ(disk_operations_, 0);
  RunOwnThread();
  EXPECT_GT(disk_operations_, 0);
  EXPECT_EQ(log_->hard_state().term, raft::Term{5});
  EXPECT_EQ(work_.size(), 1U);
}

TEST_F(BriefPassTest, PublishesTheTermOfAVoteWhileANewerOneIsUnsynced) {
  for (const std::uint64_t term : {2U, 3U}) {
    PostFromLeader(raft::RequestVote{{raft::Index{1}, kTerm}, false, true}, raft::Term{term});
    loop_->RunOnce();
  }
  loop_->wal().RunOnce();
  loop_->RunOnce();
  ASSERT_EQ(transport_.Sent<raft::VoteResponse>(), 1);
  EXPECT_EQ(loop_->facts().term, 2U);
}

TEST_F(BriefPassTest, LeavesAConflictToTheOwnThread) {
  PostFromLeader(raft::Heartbeat{raft::Index{1}, 1});
  RunOwnThread();
  PostFromLeader(raft::AppendEntries{{raft::Index{1}, raft::Term{2}}, raft::Index{1}, {}},
                 raft::Term{2});
  EXPECT_TRUE(loop_->RunBriefly());
  EXPECT_EQ(contradicted_at_, raft::Index{0});
  loop_->RunOnce();
  EXPECT_EQ(contradicted_at_, raft::Index{1});
}

// The WalStage does not run until the test lets it.
class HungDiskTest : public BriefPassTest {
 protected:
  void AppendCommitted(std::uint64_t index, const stelepb::Command& command) {
    PostFromLeader(raft::AppendEntries{
        {raft::Index{index - 1}, kTerm},
        raft::Index{index},
        {{{raft::Index{index}, kTerm}, raft::EntryType::kNormal, command.SerializeAsString()}}});
    loop_->RunOnce();
  }
  static stelepb::Command APut() {
    stelepb::Command command;
    command.set_request_id(300);
    command.mutable_put()->set_key("k");
    return command;
  }
  std::uint64_t HandedOut() const { return work_.back().entries.back().id.index.value; }
  void Beat(absl::Duration time) {
    for (; time > absl::ZeroDuration(); time -= absl::Milliseconds(25)) {
      clock_.Advance(absl::Milliseconds(25));
      PostFromLeader(raft::Heartbeat{});
      loop_->RunOnce();
    }
  }
};

TEST_F(HungDiskTest, AppliesButNeitherAcknowledgesNorFlushes) {
  AppendCommitted(2, APut());
  AppendCommitted(3, APut());
  EXPECT_EQ(HandedOut(), 3U);
  EXPECT_EQ(fence_.applying(), 3U);
  EXPECT_EQ(fence_.synced(), 1U);
  EXPECT_EQ(transport_.Sent<raft::AppendResponse>(), 1);
  RunOwnThread();
  EXPECT_EQ(fence_.synced(), 3U);
  EXPECT_EQ(transport_.Sent<raft::AppendResponse>(), 3);
}

TEST_F(HungDiskTest, AChangeOfMembersWaitsForTheSync) {
  stelepb::Command attributes;
  attributes.mutable_member_attributes();
  AppendCommitted(2, attributes);
  AppendCommitted(3, APut());
  EXPECT_EQ(HandedOut(), 1U);
  RunOwnThread();
  EXPECT_EQ(HandedOut(), 3U);
}

TEST_F(HungDiskTest, FallsSilentAfterTenElectionTimeoutsAndReturns) {
  AppendCommitted(2, APut());
  Beat(absl::Seconds(9));
  EXPECT_EQ(transport_.Sent<raft::HeartbeatResponse>(), 360);
  EXPECT_FALSE(loop_->facts().wal_is_behind);
  Beat(absl::Seconds(5));
  EXPECT_LT(transport_.Sent<raft::HeartbeatResponse>(), 410);
  EXPECT_TRUE(loop_->facts().wal_is_behind);
  EXPECT_EQ(loop_->facts().leader, 0U);
  RunOwnThread();
  Beat(absl::Seconds(1));
  EXPECT_FALSE(loop_->facts().wal_is_behind);
  EXPECT_EQ(loop_->facts().leader, kLeader.value);
}

TEST_F(HungDiskTest, TakesABoundedAmountOfEntries) {
  stelepb::Command large = APut();
  large.mutable_put()->set_value(std::string(8 * kMiB, 'x'));
  for (std::uint64_t index = 2; index < 14; ++index) AppendCommitted(index, large);
  EXPECT_EQ(loop_->facts().last_index, 9U);
  Beat(absl::Seconds(2));
  EXPECT_TRUE(loop_->facts().wal_is_behind);
}

TEST_F(HungDiskTest, TakesABoundedAmountOfEntriesThatItCannotApply) {
  stelepb::Command large = APut();
  large.mutable_put()->set_value(std::string(8 * kMiB, 'x'));
  for (std::uint64_t index = 2; index < 12; ++index) {
    AppendCommitted(index, large);
    RunOwnThread();
  }
  EXPECT_EQ(loop_->facts().last_index, 7U);
  loop_->Post(AppliedInput{raft::Index{HandedOut()}});
  AppendCommitted(8, large);
  EXPECT_EQ(loop_->facts().last_index, 8U);
}

TEST_F(FollowerTest, RefusesAProposalThatHasReachedNoLeader) {
  Put();
  loop_->Post(RefuseParkedInput{});
  PostFromLeader(raft::Heartbeat{});
  loop_->RunOnce();
  ExpectForgotten();
  EXPECT_EQ(answer_.message(), "there is no connection available");
}

TEST_F(HungDiskTest, AStopSyncsAllThatWasApplied) {
  AppendCommitted(2, APut());
  AppendCommitted(3, APut());
  loop_->CloseLog();
  EXPECT_EQ(log_->last_index(), raft::Index{3});
  EXPECT_EQ(fence_.synced(), 3U);
}

// A bug that the simulator found (seed 871): a pass that took a snapshot from the leader and then a
// request to release the log up to an earlier index asked the core for the config at that index,
// which the snapshot had just replaced, and ended the process.
TEST_F(FollowerTest, DropsAReleaseThatASnapshotHasOvertaken) {
  raft::AppendEntries append;
  for (std::uint64_t i = 1; i <= 5; ++i) {
    append.entries.push_back({{raft::Index{i}, kTerm}, raft::EntryType::kNormal, "x"});
  }
  append.leader_commit = raft::Index{5};
  PostFromLeader(append);
  ASSERT_TRUE(loop_->RunOnce());
  ASSERT_EQ(log_->last_index(), raft::Index{5});
  loop_->RunOnce();
  loop_->Post(AppliedInput{raft::Index{5}});

  const raft::SnapshotMeta snapshot{{raft::Index{20}, kTerm}, conf_};
  PostFromLeader(raft::InstallSnapshot{snapshot});
  loop_->Post(ReleaseInput{{raft::Index{3}, kTerm}});
  ASSERT_TRUE(loop_->RunOnce());
  EXPECT_EQ(log_->first_index(), raft::Index{21});
  EXPECT_EQ(log_->LatestSnapshot(), snapshot);
}

TEST_F(FollowerTest, NamesNoStateThatASnapshotHasReplaced) {
  const raft::SnapshotMeta snapshot{{raft::Index{20}, kTerm}, conf_};
  PostFromLeader(raft::InstallSnapshot{snapshot});
  int asked = 0;
  loop_->Post(NodeInput{[&](const raft::RawNode& node) {
    ++asked;
    EXPECT_FALSE(SnapshotMetaAt(node, {raft::Index{19}, kTerm}));
    EXPECT_EQ(SnapshotMetaAt(node, snapshot.last), snapshot);
  }});
  ASSERT_TRUE(loop_->RunOnce());
  EXPECT_EQ(asked, 1);
}

// It hears its leader, but cannot reach it, as behind a firewall that knows one direction. What a
// client was told has timed out must not go out when the way is free again.
TEST_F(FollowerTest, ForgetsWhatNobodyWaitsForAnyMore) {
  const auto turn = [&] {
    clock_.Advance(absl::Milliseconds(25));
    PostFromLeader(raft::Heartbeat{});
    loop_->RunOnce();
  };
  turn();
  Put();
  for (int i = 0; i < 100; ++i) turn();
  EXPECT_TRUE(answer_.ok());
  EXPECT_GT(transport_.forwarded(), 10) << "is tried again while somebody waits";
  for (int i = 0; i < 200; ++i) turn();
  EXPECT_TRUE(absl::IsUnavailable(answer_)) << answer_;
  const int tried = transport_.forwarded();
  for (int i = 0; i < 100; ++i) turn();
  EXPECT_EQ(transport_.forwarded(), tried);
}

// A pass that waits for the disk, or a process that stood still, goes on long after the clients
// behind it have gone elsewhere.
TEST_F(FollowerTest, ForgetsWhatTimedOutBetweenTwoPasses) {
  PostFromLeader(raft::Heartbeat{});
  loop_->RunOnce();
  Put();
  clock_.Advance(absl::Seconds(8));
  PostFromLeader(raft::Heartbeat{});
  loop_->RunOnce();
  ExpectForgotten();
}

TEST_F(FollowerTest, ForgetsWhatTimedOutWhileALaterTermWasSynced) {
  PostFromLeader(raft::Heartbeat{});
  loop_->RunOnce();
  PostFromLeader(raft::Heartbeat{}, raft::Term{2});
  Put();
  MakeDiskSlow();
  loop_->RunOnce();
  loop_->RunOnce();
  ExpectForgotten();
}

TEST_F(FollowerTest, ForgetsWhatTimedOutWhileTheLogWasReleased) {
  raft::AppendEntries append;
  append.entries.push_back({{raft::Index{1}, kTerm}, raft::EntryType::kNormal, "x"});
  append.leader_commit = raft::Index{1};
  PostFromLeader(append);
  loop_->RunOnce();
  loop_->RunOnce();
  loop_->Post(AppliedInput{raft::Index{1}});
  loop_->Post(ReleaseInput{{raft::Index{1}, kTerm}});
  MakeDiskSlow([this] { Put(); });
  loop_->RunOnce();
  loop_->RunOnce();
  ExpectForgotten();
}

TEST_F(FollowerTest, ForgetsWhatCameAndTimedOutWhileTheDiskHung) {
  PostFromLeader(raft::Heartbeat{});
  loop_->RunOnce();
  PostFromLeader(raft::Heartbeat{}, raft::Term{2});  // something to sync
  MakeDiskSlow([this] { Put(); });
  loop_->RunOnce();
  ExpectForgotten();
  for (int i = 0; i < 3; ++i) loop_->RunOnce();
  ExpectForgotten();
}

// The next segment cannot be had. Before others give up their room, older segments may go.
TEST_F(FollowerTest, AsksForTheLogsRoomInTime) {
  files_.SetFaultHook([this](const sim::FileOperation& operation) {
    const bool is_spare = operation.kind == sim::FileOperation::Kind::kResize &&
                          absl::EndsWith(operation.path, ".spare");
    return is_spare && !disk_has_room_ ? sim::DiskFault::kNoSpace : sim::DiskFault::kNone;
  });
  std::uint64_t index = 0;
  const auto append = [&](std::uint64_t mib) {
    raft::AppendEntries message;
    message.prev_entry = {raft::Index{index}, index == 0 ? raft::Term{} : kTerm};
    ++index;
    message.entries.push_back(
        {{raft::Index{index}, kTerm}, raft::EntryType::kNormal, std::string(mib * kMiB, 'x')});
    PostFromLeader(std::move(message));
    loop_->RunOnce();
    clock_.Advance(absl::Seconds(1));
    loop_->RunOnce();
  };
  append(6);
  EXPECT_EQ(releases_wanted_, 0);
  for (int i = 0; i < 3; ++i) {
    append(2);
    EXPECT_EQ(releases_wanted_, 1);
    EXPECT_FALSE(disk_has_room_);
  }
  append(6);
  EXPECT_EQ(releases_wanted_, 1);
  EXPECT_TRUE(disk_has_room_);
  EXPECT_TRUE(log_->reserved());
}

// The others were put back to an older state: reads here would tell another truth than theirs.
TEST_F(FollowerTest, SaysThatTheLeaderContradictsIt) {
  raft::AppendEntries append;
  append.entries.push_back({{raft::Index{1}, kTerm}, raft::EntryType::kNormal, "x"});
  append.leader_commit = raft::Index{1};
  PostFromLeader(append);
  loop_->RunOnce();
  EXPECT_EQ(contradicted_at_, raft::Index{0});
  append.entries.front().id.term = raft::Term{2};
  PostFromLeader(append, raft::Term{2});
  loop_->RunOnce();
  EXPECT_EQ(contradicted_at_, raft::Index{1});
}

}  // namespace
}  // namespace stele::server
