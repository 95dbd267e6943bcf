#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "src/server/front/loop_choice.h"
#include "src/server/front/loop_count.h"
#include "src/server/front/read_turn.h"

namespace stele::server {
namespace {

// Places that many connections without a measurement in between, and returns each loop's part.
std::vector<int> Place(std::vector<LoopLoad> loops, int connections) {
  std::vector<int> placed(loops.size());
  for (int i = 0; i < connections; ++i) {
    const std::size_t chosen = ChooseLoop(loops);
    ++placed[chosen];
    ++loops[chosen].connections;
    ++loops[chosen].unmeasured;
  }
  return placed;
}

TEST(LoopChoiceTest, HalfOfTheCoresServeClients) {
  EXPECT_EQ(LoopsForCores(1), 1);
  EXPECT_EQ(LoopsForCores(3), 1);
  EXPECT_EQ(LoopsForCores(8), 4);
  EXPECT_EQ(LoopsForCores(128), 8);
}

TEST(LoopChoiceTest, IdleLoopsGetEqualParts) {
  EXPECT_EQ(Place({{}, {}, {}}, 9), (std::vector{3, 3, 3}));
}

TEST(LoopChoiceTest, OneBusyConnectionOutweighsManyIdleOnes) {
  EXPECT_EQ(Place({{0.8, 1}, {0.01, 200}}, 10), (std::vector{0, 10}));
}

TEST(LoopChoiceTest, ABurstDoesNotAllGoToTheLeastBusyLoop) {
  EXPECT_EQ(Place({{0.32, 10}, {0.30, 10}, {0.31, 10}}, 30), (std::vector{10, 10, 10}));
}

class LoopCountTest : public ::testing::Test {
 protected:
  LoopCountTest() {
    std::vector<const LoopCount*> all;
    all.reserve(loops_.size());
    for (const LoopCount& each : loops_) all.push_back(&each);
    for (LoopCount& each : loops_) each.ShareWith(all);
  }
  std::size_t Fill(std::size_t loop) {
    while (!loops_.at(loop).Reaches(100)) loops_.at(loop).Add(1);
    return loops_.at(loop).own();
  }

  std::array<LoopCount, 4> loops_;
};

TEST_F(LoopCountTest, OneLoopMayUseTheWholeLimitAndTheOthersKeepTheirShare) {
  EXPECT_EQ(Fill(0), 100U);
  EXPECT_EQ(Fill(1), 25U);
  EXPECT_EQ(Fill(2), 25U);
}

TEST_F(LoopCountTest, WhatOthersUseCounts) {
  loops_[1].Set(20);
  loops_[2].Set(10);
  EXPECT_EQ(Fill(0), 70U);
}

// Where the turns of a connection settle if each request has that size and takes 20 microseconds.
std::size_t SettledReadTurn(std::size_t request_bytes, std::size_t turn, bool is_counted = true) {
  for (int i = 0; i < 20; ++i) {
    const std::size_t requests = turn / request_bytes + 1;
    turn = NextReadTurn({turn, static_cast<std::int64_t>(requests) * 20'000,
                         is_counted ? std::optional(3 * requests) : std::nullopt},
                        65536);
  }
  return turn;
}

TEST(ReadTurnTest, HasRoomForSeveralRequestsOfAnySize) {
  EXPECT_EQ(SettledReadTurn(100, 65536), 1024U);
  EXPECT_EQ(SettledReadTurn(1000, 65536), 8192U);
  EXPECT_EQ(SettledReadTurn(10'000, 1024), 65536U);
}

TEST(ReadTurnTest, GoesByTimeAloneIfRequestsAreNotCounted) {
  EXPECT_EQ(SettledReadTurn(1000, 65536, /*is_counted=*/false), 1024U);
}

}  // namespace
}  // namespace stele::server
