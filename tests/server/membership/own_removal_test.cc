// A member that forwards its own removal can be disconnected before the leader's response arrives.
#include <gtest/gtest.h>

#include <utility>

#include "src/server/membership/membership.h"
#include "src/server/rpc/errors.h"
#include "tests/server/fake_clock.h"

namespace stele::server {
namespace {

class InlineLoop final : public TaskLoop {
 public:
  void Start() override {}
  void Stop() override {}
  bool Post(Task task) override {
    task();
    return true;
  }
  bool RunAfter(absl::Duration /*delay*/, Task /*task*/) override { return false; }
  TimerId SetTimer(absl::Duration /*delay*/, Task /*task*/) override { return {}; }
  void CancelTimer(TimerId* /*id*/) override {}
  std::int64_t now_ns() const override { return 0; }
};

// Member 1 forwards the removal of `target` to member 2, and loses the connection.
auto RemoveWithLostResponse(std::uint64_t target, bool is_removed) {
  InlineLoop loop;
  const FakeClock clock;
  RaftFacts facts;
  facts.leader = 2;
  Membership::Options options;
  options.self = {1};
  Membership::Surroundings around;
  around.facts = &facts;
  around.clock = &clock;
  around.is_removed = [is_removed] { return is_removed; };
  around.ask = [](auto, const auto&, auto, const auto& answer) {
    answer(absl::UnavailableError("connection closed"));
  };
  Membership membership(&loop, options, around);
  std::vector<stelepb::MemberRecord> members(2);
  members[0].set_id(1);
  members[1].set_id(2);
  membership.Follow(members);
  stelepb::Command change;
  change.mutable_member_remove()->set_member_id(target);
  absl::StatusOr<std::vector<stelepb::MemberRecord>> result;
  membership.Change(change, [&](auto response) { result = std::move(response); });
  return result;
}

TEST(OwnRemovalTest, SucceedsOnceTheMemberKnowsThatItWasRemoved) {
  const auto members = RemoveWithLostResponse(1, /*is_removed=*/true);
  ASSERT_TRUE(members.ok()) << members.status();
  ASSERT_EQ(members->size(), 1U);
  EXPECT_EQ(members->front().id(), 2U);
}

TEST(OwnRemovalTest, OtherOutcomesRemainUnknown) {
  const absl::Status unknown = TimeoutDueToConnectionLostError();
  EXPECT_EQ(RemoveWithLostResponse(1, /*is_removed=*/false).status(), unknown);
  EXPECT_EQ(RemoveWithLostResponse(2, /*is_removed=*/true).status(), unknown);
}

}  // namespace
}  // namespace stele::server
