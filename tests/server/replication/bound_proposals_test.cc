#include "src/server/replication/bound_proposals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/command.pb.h"

namespace stele::server {
namespace {

class BoundProposalsTest : public ::testing::Test {
 protected:
  BoundProposalsTest() {
    for (const std::uint64_t id : {3U, 1U, 2U}) bound_.Add(id, {1}, CommandOf(id));
  }

  static raft::Payload CommandOf(std::uint64_t id) {
    stelepb::Command command;
    command.set_request_id(id);
    return raft::Payload(command.SerializeAsString());
  }
  // Returns the IDs of the lost proposals.
  std::vector<std::uint64_t> Commit(std::uint64_t index, std::uint64_t term, std::uint64_t id) {
    const raft::Entry entry{{{index}, {term}}, raft::EntryType::kNormal, CommandOf(id)};
    std::vector<std::uint64_t> lost;
    for (const raft::Payload& data : bound_.OnCommitted({&entry, 1})) {
      lost.push_back(RequestIdOf(data.view()));
    }
    return lost;
  }

  BoundProposals bound_{raft::Index{10}};
};

TEST_F(BoundProposalsTest, ALaterTermShowsWhichAreLost) {
  EXPECT_TRUE(Commit(11, 1, 2).empty());
  bound_.Add(4, {2}, CommandOf(4));
  EXPECT_THAT(Commit(12, 2, 0), ::testing::ElementsAre(1, 3));
  EXPECT_THAT(Commit(13, 3, 0), ::testing::ElementsAre(4));
}

TEST_F(BoundProposalsTest, ASnapshotMayHaveThem) { EXPECT_TRUE(Commit(12, 2, 0).empty()); }

TEST_F(BoundProposalsTest, OneThatComesBackIsProposedOnlyOnce) {
  EXPECT_TRUE(bound_.TakeReturned(1, {1}));
  EXPECT_THAT(Commit(11, 2, 0), ::testing::ElementsAre(2, 3));
  bound_.Add(2, {2}, CommandOf(2));
  EXPECT_FALSE(bound_.TakeReturned(2, {1}));
  EXPECT_FALSE(bound_.TakeReturned(3, {1}));
}

TEST_F(BoundProposalsTest, ThoseThatTimedOutAreForgotten) {
  bound_.KeepOnly([](std::uint64_t id) { return id == 3; });
  EXPECT_THAT(Commit(11, 2, 0), ::testing::ElementsAre(3));
}

}  // namespace
}  // namespace stele::server
