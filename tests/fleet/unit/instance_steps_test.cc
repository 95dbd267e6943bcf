#include "src/fleet/agent/instance_steps.h"

#include <gtest/gtest.h>

namespace stele::fleet::instance {
namespace {

using absl::Seconds;
using State = InstanceStatus::State;

class InstanceSteps : public testing::Test {
 protected:
  Action At(double seconds) {
    facts_.assignment = &assignment_;
    now_ = Seconds(seconds);
    Tick tick = {absl::UnixEpoch() + now_, now_};
    Decision decision = Decide(life_, facts_, tick);
    life_ = decision.life;
    return decision.action;
  }

  void Pulled(const Image& image = {}) { life_ = AfterPull(life_, &assignment_, image, now_); }
  void Started() {
    life_ = AfterRun(life_, &assignment_, Container{"a-1-1", Container::State::kRunning}, now_);
  }
  void Exited(int64_t code) {
    const Container container = {"a-1-1", Container::State::kExited, code};
    life_ = AfterListing(life_, &assignment_, &container, now_);
  }
  void Start() {
    ASSERT_EQ(At(0), Action::kPull);
    Pulled();
    ASSERT_EQ(At(0), Action::kRun);
    Started();
    ASSERT_EQ(At(0), Action::kNone);
  }

  Assignment assignment_ = {"h1", "a-1-1", "a", 1, 1, {"image"}};
  Facts facts_;
  Life life_;
  Uptime now_;
};

TEST_F(InstanceSteps, AStopWaitsForDiscoveryAndThenForCachedAnswers) {
  Start();
  EXPECT_EQ(life_.status.state, State::kReady);
  assignment_.stop = facts_.may_be_in_discovery = true;
  for (const double time : {1, 5}) EXPECT_EQ(At(time), Action::kNone);
  EXPECT_EQ(life_.phase, Phase::kUnlisting);
  facts_.may_be_in_discovery = false;
  for (const double time : {6.0, 8.9}) EXPECT_EQ(At(time), Action::kNone);
  EXPECT_EQ(life_.phase, Phase::kDraining);
  EXPECT_EQ(At(9), Action::kRemove);
  EXPECT_EQ(At(9), Action::kNone);
  life_ = AfterRemove(life_, absl::OkStatus(), now_);
  At(9);
  EXPECT_EQ(life_.phase, Phase::kRetired);
  EXPECT_EQ(life_.status.state, State::kStopped);
}

TEST_F(InstanceSteps, TheRestartPolicyDecidesAfterAnExit) {
  using Condition = RestartPolicy::Condition;
  const std::vector<std::tuple<Condition, int64_t, Action>> rows = {
      {Condition::kAlways, 0, Action::kRun},
      {Condition::kOnFailure, 0, Action::kNone},
      {Condition::kOnFailure, 1, Action::kRun},
      {Condition::kNever, 1, Action::kNone}};
  for (const auto& [condition, code, action] : rows) {
    life_ = {};
    assignment_.container.restart.condition = condition;
    Start();
    Exited(code);
    EXPECT_EQ(At(0), Action::kNone);
    EXPECT_EQ(At(1), action);
    EXPECT_EQ(life_.phase, action == Action::kRun ? Phase::kLaunching : Phase::kFinished);
  }
}

TEST_F(InstanceSteps, AnImagesVolumeIsAskedForUnlessAMountCoversIt) {
  assignment_.image_volumes.emplace();
  assignment_.container.mounts = {{Mount::Type::kTmpfs, "", "/cache"}};
  At(0);
  Pulled({"", {"/cache", "/db"}});
  EXPECT_EQ(At(60), Action::kNone);
  EXPECT_EQ(life_.status.image_volumes, (StringMap{{"/db", ""}}));
  assignment_.image_volumes = StringMap{{"/db", "volume"}};
  EXPECT_EQ(At(60), Action::kRun);
}

TEST_F(InstanceSteps, UnderAnOldSchedulerNoVolumeIsAskedFor) {
  At(0);
  Pulled({"", {"/db"}});
  EXPECT_EQ(At(0), Action::kRun);
}

TEST_F(InstanceSteps, AHostThatCannotGetAPushedImageIsAtFault) {
  assignment_.container.image_id = std::string(64, 'a');
  At(0);
  life_ = AfterPull(life_, &assignment_, absl::ResourceExhaustedError("too full"), now_);
  EXPECT_TRUE(life_.status.cannot_start);
}

TEST_F(InstanceSteps, OnlyARefusedStartIsTheHostsFault) {
  At(0);
  life_ = AfterPull(life_, &assignment_, absl::NotFoundError("no such image"), now_);
  EXPECT_FALSE(life_.status.cannot_start);
  At(1);
  Pulled();
  At(1);
  const Life silent = AfterRun(life_, &assignment_, absl::UnavailableError("no answer"), now_);
  EXPECT_EQ(silent.status.failures, 1);
  life_ = AfterRun(life_, &assignment_, absl::UnknownError("disk full"), now_);
  EXPECT_TRUE(life_.status.cannot_start);
  // It may run all the same, until a listing tells.
  EXPECT_EQ(At(100), Action::kNone);
  life_ = AfterListing(life_, &assignment_, nullptr, now_);
  EXPECT_EQ(At(100), Action::kPull);
}

TEST_F(InstanceSteps, TheCheckOfTheImageIsUsedOnlyByAContainerThatWasMadeWithIt) {
  Container found = {"a-1-1", Container::State::kRunning};
  life_ = AfterListing({}, &assignment_, &found, now_);
  EXPECT_EQ(At(0), Action::kNone);
  found.health = HealthCheck{.command = {"check"}};
  life_ = AfterListing({}, &assignment_, &found, now_);
  EXPECT_EQ(At(0), Action::kCheck);
  EXPECT_EQ(life_.status.state, State::kStarting);
}

}  // namespace
}  // namespace stele::fleet::instance
