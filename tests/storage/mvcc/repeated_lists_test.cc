#include "src/storage/mvcc/repeated_lists.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {
namespace {

class RepeatedListsTest : public ::testing::Test {
 protected:
  static etcdserverpb::RangeRequest List(const std::string& key, const std::string& end) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    return request;
  }

  // What the memory answers; if it does not know but wants to, it is told `truth`.
  std::string Ask(const etcdserverpb::RangeRequest& request, const std::string& truth) {
    const RepeatedLists::Found found = lists_.Find(request, revision_);
    if (found.ticket != 0) lists_.Keep(found.ticket, truth);
    return found.answer == nullptr ? "" : *found.answer;
  }

  void Change(const std::string& key) {
    auto kv = std::make_shared<mvccpb::KeyValue>();
    kv->set_key(key);
    Event event;
    event.kv = std::move(kv);
    EventBatch batch;
    batch.revision = ++revision_;
    batch.events.push_back(std::move(event));
    lists_.Record(std::vector<EventBatch>{batch}, revision_);
  }

  RepeatedLists lists_{
      {.answer_bytes_min = 3, .answer_bytes_max = 10, .answers_max = 2, .bytes_max = 15}};
  std::int64_t revision_ = 0;
};

TEST_F(RepeatedListsTest, RemembersFromTheSecondTimeOnUntilSomethingChanges) {
  const auto request = List("a", "c");
  EXPECT_EQ(Ask(request, "first"), "");
  EXPECT_EQ(Ask(request, "first"), "");
  EXPECT_EQ(Ask(request, ""), "first");
  Change("c");
  EXPECT_EQ(Ask(request, ""), "first") << "that was behind its end";
  Change("b");
  EXPECT_EQ(Ask(request, "second"), "");
  EXPECT_EQ(Ask(request, ""), "second");
}

TEST_F(RepeatedListsTest, TheSameListIsAskedForInDifferentWays) {
  auto request = List("a", "c");
  Ask(request, "");
  Ask(request, "answer");
  request.set_serializable(true);
  EXPECT_EQ(Ask(request, ""), "answer");
  request.set_limit(500);
  EXPECT_EQ(Ask(request, ""), "");
}

TEST_F(RepeatedListsTest, AChangeWhileItIsReadVoidsIt) {
  const auto request = List("a", "c");
  Ask(request, "");
  const RepeatedLists::Found found = lists_.Find(request, revision_);
  ASSERT_NE(found.ticket, 0U);
  EXPECT_EQ(lists_.Find(request, revision_).ticket, 0U) << "somebody is at it";
  Change("b");
  lists_.Keep(found.ticket, "stale");
  EXPECT_EQ(Ask(request, "fresh"), "");
  EXPECT_EQ(Ask(request, ""), "fresh");
}

TEST_F(RepeatedListsTest, OldViewsGetWhatWasThereThen) {
  const auto request = List("a", "c");
  Ask(request, "");
  Change("b");
  EXPECT_EQ(lists_.Find(request, revision_ - 1).ticket, 0U) << "it lacks a change";
  EXPECT_EQ(Ask(request, "newer"), "");
  EXPECT_EQ(lists_.Find(request, revision_ - 1).answer, nullptr);
  Change("x");
  EXPECT_NE(lists_.Find(request, revision_ - 1).answer, nullptr);
}

TEST_F(RepeatedListsTest, IsBounded) {
  const auto remember = [this](const std::string& key, const std::string& answer) {
    Ask(List(key, "z"), answer);
    Ask(List(key, "z"), answer);
    return Ask(List(key, "z"), answer);
  };
  EXPECT_EQ(remember("a", "xx"), "") << "too small to be worth it";
  EXPECT_EQ(remember("b", "too large for it"), "");
  EXPECT_EQ(remember("c", "1234567"), "1234567");
  EXPECT_EQ(remember("d", "1234567"), "1234567");
  EXPECT_EQ(Ask(List("c", "z"), ""), "1234567");
  EXPECT_EQ(remember("e", "123456789"), "123456789");
  EXPECT_EQ(lists_.Find(List("d", "z"), revision_).answer, nullptr)
      << "it was not used for longest";
  EXPECT_EQ(lists_.Find(List("c", "z"), revision_).answer, nullptr) << "16 bytes are too many";
}

TEST_F(RepeatedListsTest, SingleKeysAndCountsAreNoLists) {
  EXPECT_TRUE(RepeatedLists::IsList(List("a", "b")));
  EXPECT_FALSE(RepeatedLists::IsList(List("a", "")));
  auto request = List("a", "b");
  request.set_count_only(true);
  EXPECT_FALSE(RepeatedLists::IsList(request));
  request = List("a", "b");
  request.set_revision(7);
  EXPECT_FALSE(RepeatedLists::IsList(request));
}

}  // namespace
}  // namespace stele::storage
