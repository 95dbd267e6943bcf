#include "src/server/front/running_calls.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <vector>

namespace stele::server {
namespace {

class RunningCallsTest : public ::testing::Test {
 protected:
  struct Client final : RunningCalls::Client {
    Client(int number, std::vector<int>* all) : id(number), admitted(all) {}
    void OnRoom() override { admitted->push_back(id); }
    const int id;
    std::vector<int>* const admitted;
    std::size_t running = 0;
  };

  void Begin(Client* client, int count) {
    for (int i = 0; i < count; ++i) begun_ = calls_.Begin(&client->running);
  }

  void End(Client* client) { calls_.End(&client->running, begun_); }

  RunningCalls calls_{12};
  RunningCalls::Period begun_ = 0;
  std::vector<int> admitted_;
  Client flood_{1, &admitted_};
  Client busy_{2, &admitted_};
  Client quiet_{3, &admitted_};
};

TEST_F(RunningCallsTest, WhoSaysLittleHasAShareThoughOneClientTookAll) {
  EXPECT_FALSE(calls_.full());
  Begin(&flood_, 12);
  EXPECT_TRUE(calls_.full());
  EXPECT_FALSE(calls_.HasShareLeft(flood_.running));
  EXPECT_TRUE(calls_.HasShareLeft(quiet_.running));
  Begin(&busy_, 5);
  EXPECT_TRUE(calls_.HasShareLeft(busy_.running));
  Begin(&busy_, 1);
  EXPECT_FALSE(calls_.HasShareLeft(busy_.running));
}

TEST_F(RunningCallsTest, WaitingClientsAreAdmittedInTurnWhileThereIsRoom) {
  Begin(&flood_, 13);
  calls_.Wait(&flood_);
  const auto place = calls_.Wait(&quiet_);
  calls_.Wait(&busy_);
  End(&flood_);
  EXPECT_TRUE(admitted_.empty());
  End(&flood_);
  EXPECT_EQ(admitted_, std::vector({1}));
  calls_.StopWaiting(place);
  End(&flood_);
  EXPECT_EQ(admitted_, std::vector({1})) << "one at a time";
  Begin(&quiet_, 2);
  EXPECT_TRUE(calls_.full() && calls_.HasTurn(&flood_)) << "a turn is not lost to others";
  End(&quiet_);
  EXPECT_TRUE(calls_.is_contended()) << "nobody passes those who wait";
  calls_.EndTurn(&flood_);  // the first had nothing to say
  EXPECT_EQ(admitted_, std::vector({1, 2}));
  calls_.EndTurn(&busy_);
  EXPECT_FALSE(calls_.is_contended());
  EXPECT_EQ(admitted_.size(), 2);
}

TEST_F(RunningCallsTest, NobodyWaitsForCallsThatLast) {
  Begin(&flood_, 12);
  const RunningCalls::Period long_ago = begun_;
  calls_.Wait(&flood_);
  calls_.BeginPeriod();
  EXPECT_TRUE(calls_.full());
  Begin(&busy_, 1);
  calls_.BeginPeriod();
  EXPECT_FALSE(calls_.full());
  EXPECT_EQ(admitted_, std::vector({1}));

  Begin(&flood_, 11);
  EXPECT_TRUE(calls_.full());
  calls_.End(&flood_.running, long_ago);
  EXPECT_TRUE(calls_.full());
  End(&flood_);
  EXPECT_FALSE(calls_.full());
}

}  // namespace
}  // namespace stele::server
