#include "src/server/front/open_calls.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <deque>

namespace stele::server {
namespace {

struct Call final : OpenCalls::Call {
  void OnCrowdedOut() override { failed = true; }
  bool failed = false;
};

class OpenCallsTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kMost = 30;
  static constexpr std::size_t kMostSilent = 2;

  // Returns the last one.
  Call* Open(OpenCalls::Share* share, std::size_t count = 1) {
    for (std::size_t i = 0; i < count; ++i) open_.Open(&calls_.emplace_back(), share);
    return &calls_.back();
  }
  Call* OpenBeyondSpared(OpenCalls::Share* share) {
    return Open(share, OpenCalls::kSparedSilentCalls + 1);
  }

  OpenCalls open_{kMost, kMostSilent};
  OpenCalls::Share one_;
  OpenCalls::Share other_;
  std::deque<Call> calls_;
};

TEST_F(OpenCallsTest, TheLongestSilenceOfAnyConnectionEnds) {
  Call* const slow = OpenBeyondSpared(&one_);
  Call* const silent = Open(&one_);
  open_.OnPartOfRequest(slow);
  OpenBeyondSpared(&other_);
  for (const Call& call : calls_) EXPECT_EQ(call.failed, &call == silent);
  EXPECT_EQ(open_.crowded_out(), 1U);
}

TEST_F(OpenCallsTest, CallsThatSpokeOrEndedLeaveRoom) {
  open_.EndSilence(OpenBeyondSpared(&one_));
  open_.Close(Open(&one_));
  Open(&one_, kMostSilent);
  EXPECT_EQ(open_.crowded_out(), 0U);
}

TEST_F(OpenCallsTest, ASilentStreamThatCameInABurstIsSpared) {
  Call* const stream = OpenBeyondSpared(&one_);
  open_.EndSilence(&calls_.front());
  Open(&other_, kMost / 2);
  EXPECT_FALSE(stream->failed);
  EXPECT_EQ(other_.silent, OpenCalls::kSparedSilentCalls + kMostSilent);
}

TEST_F(OpenCallsTest, WhenFullThereIsRoomOnlyForWhoHasFew) {
  Open(&one_, kMost - 1);
  EXPECT_TRUE(open_.HasRoom(one_));
  Open(&one_);
  EXPECT_FALSE(open_.HasRoom(one_));
  Open(&other_, OpenCalls::kSparedCalls - 1);
  EXPECT_TRUE(open_.HasRoom(other_));
  Open(&other_);
  EXPECT_FALSE(open_.HasRoom(other_));

  for (Call& call : calls_) open_.Close(&call);
  EXPECT_EQ(one_.open + one_.silent + other_.open + other_.silent, 0U);
  Open(&one_, kMost - 1);
  EXPECT_TRUE(open_.HasRoom(one_));
}

}  // namespace
}  // namespace stele::server
