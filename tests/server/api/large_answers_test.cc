#include "src/server/api/large_answers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

using ::testing::ElementsAre;

class ClientCall final : public Call {
 public:
  explicit ClientCall(std::string peer) : peer_(std::move(peer)) {}

  std::optional<std::string> Metadata(std::string_view /*name*/) const override { return {}; }
  absl::Time deadline() const override { return absl::InfiniteFuture(); }
  std::string peer() const override { return peer_; }
  bool ended() const override { return finished.has_value(); }
  void Write(std::span<const Bytes> /*parts*/) override {}
  void Finish(const absl::Status& status) override { finished = status; }
  void Reply(std::string /*message*/) override { finished = absl::OkStatus(); }
  std::size_t queued_bytes() const override { return 0; }
  void NotifyDrained(std::size_t /*threshold*/, std::function<void()> /*drained*/) override {}

  void StepAside() override { is_aside = true; }

  std::optional<absl::Status> finished;
  bool is_aside = false;

 private:
  const std::string peer_;
};

class LargeAnswersTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kMemory = 1000;

  std::shared_ptr<ClientCall> Ask(const std::string& client, std::size_t bytes = 0) {
    auto call = std::make_shared<ClientCall>(client);
    answers_->Add(call, [this, client, bytes, call] {
      made_.push_back(client);
      untaken_.push_back(memory_->Hold(std::string(bytes, 'a')));
      call->Finish(absl::OkStatus());
    });
    return call;
  }

  // Runs the thread for large answers until it rests; what is to come later comes when `passed`.
  void Run(absl::Duration passed = absl::ZeroDuration()) {
    now_ += passed;
    for (auto& task : std::exchange(later_, {})) task();
    while (!tasks_.empty()) {
      auto task = std::move(tasks_.front());
      tasks_.pop_front();
      task();
    }
  }

  std::vector<std::string> Made() { return std::exchange(made_, {}); }

  absl::Duration now_ = absl::Seconds(1000);
  std::deque<LargeAnswers::Task> tasks_;
  std::vector<std::function<void()>> later_;
  std::vector<std::string> made_;
  std::vector<Call::Bytes> untaken_;
  const std::shared_ptr<AnswerMemory> memory_ = std::make_shared<AnswerMemory>(kMemory);
  const std::shared_ptr<LimitHits> hits_ = std::make_shared<LimitHits>();
  const std::shared_ptr<LargeAnswers> answers_ =
      std::make_shared<LargeAnswers>(LargeAnswers::Surroundings{
          memory_, [this](auto task) { tasks_.push_back(std::move(task)); },
          [this](absl::Duration, auto task) { later_.push_back(std::move(task)); },
          [this] { return now_; }, hits_});
};

TEST_F(LargeAnswersTest, ClientsTakeTurns) {
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(Ask("greedy")->is_aside);
  Ask("modest");
  Run();
  EXPECT_THAT(Made(), ElementsAre("greedy", "modest", "greedy", "greedy"));
}

TEST_F(LargeAnswersTest, WhoeverHasGoneIsNotAnswered) {
  Ask("gone")->Finish(absl::CancelledError());
  Ask("there");
  Run();
  EXPECT_THAT(Made(), ElementsAre("there"));
  Ask("gone")->Finish(absl::CancelledError());
  Run();
  EXPECT_THAT(Made(), ElementsAre());
  Ask("there");
  Run();
  EXPECT_THAT(Made(), ElementsAre("there"));
}

TEST_F(LargeAnswersTest, WhileMemoryIsShortThereIsATrickle) {
  for (const char* client : {"a", "b", "c", "d"}) Ask(client, kMemory);
  Run();
  EXPECT_THAT(Made(), ElementsAre("a"));
  Run(absl::Milliseconds(5));
  EXPECT_THAT(Made(), ElementsAre());
  Run(absl::Seconds(1));
  EXPECT_THAT(Made(), ElementsAre("b"));
  untaken_.clear();
  Run(absl::Milliseconds(5));
  EXPECT_THAT(Made(), ElementsAre("c"));
}

TEST_F(LargeAnswersTest, TheTrickleHoldsHoweverLongTheyHaveWaited) {
  Ask("first", kMemory);
  Run();
  std::shared_ptr<ClientCall> last;
  for (int i = 0; i < 100; ++i) last = Ask("deaf", kMemory / 10);
  for (int second = 0; second < 20; ++second) {
    ASSERT_EQ(Made().size(), 1U) << second;
    Run(absl::Seconds(1));
  }
  EXPECT_EQ(last->finished, std::nullopt);
}

TEST_F(LargeAnswersTest, WhoeverTakesAnswersDoesNotWaitForASlowReader) {
  Ask("slow", 2 * kMemory);
  Run();
  for (int i = 0; i < 10; ++i) Ask("quick", kMemory);
  Run(absl::Seconds(1));
  EXPECT_THAT(Made(), ElementsAre("slow", "quick"));
  for (int i = 1; i < 10; ++i) {
    untaken_.pop_back();
    Run(absl::Milliseconds(5));
    ASSERT_THAT(Made(), ElementsAre("quick"));
  }
}

TEST_F(LargeAnswersTest, HalfOfTheTrickleIsForWhoeverAsksForLeast) {
  untaken_.push_back(memory_->Hold(std::string(kMemory, 'a')));
  for (int i = 0; i < 5; ++i) {
    for (const char* greedy : {"c", "b", "a"}) Ask(greedy, 1);
  }
  for (int i = 0; i < 2; ++i) Ask("modest", 1);
  for (int second = 0; second < 4; ++second) Run(absl::Seconds(1));
  EXPECT_THAT(Made(), ElementsAre("modest", "c", "modest", "b"));
}

TEST_F(LargeAnswersTest, WhenMemoryIsFullWhoeverWaitsIsRefusedInTheEnd) {
  Ask("a", 8 * kMemory);
  const auto call = Ask("b", kMemory);
  Run();
  Run(LargeAnswers::kPatience);
  EXPECT_EQ(call->finished, std::nullopt);
  Run(absl::Milliseconds(5));
  EXPECT_EQ(call->finished, TooManyRequestsError());
  EXPECT_THAT(Made(), ElementsAre("a"));
  EXPECT_EQ(hits_->value(Limit::kLargeAnswers), 1U);
}

TEST_F(LargeAnswersTest, NotAnyNumberMayWait) {
  for (std::size_t i = 0; i < LargeAnswers::kWaitingMax; ++i) Ask("many");
  EXPECT_EQ(Ask("one")->finished, TooManyRequestsError());
  Run();
  EXPECT_EQ(Made().size(), LargeAnswers::kWaitingMax);
  EXPECT_EQ(Ask("one")->finished, std::nullopt);
}

TEST(AnswerMemoryTest, CountsBytesAsLongAsAnybodyHasThem) {
  auto memory = std::make_shared<AnswerMemory>(100);
  Call::Bytes bytes = memory->Hold(std::string(100, 'a'));
  EXPECT_EQ(*bytes, std::string(100, 'a'));
  EXPECT_TRUE(memory->IsShort());
  EXPECT_FALSE(memory->IsFull());
  Call::Bytes more = bytes;
  bytes.reset();
  EXPECT_EQ(memory->bytes(), 100U);
  const std::weak_ptr<AnswerMemory> watched = memory;
  memory.reset();
  EXPECT_FALSE(watched.expired()) << "the bytes still count";
  more.reset();
  EXPECT_TRUE(watched.expired());
}

}  // namespace
}  // namespace stele::server
