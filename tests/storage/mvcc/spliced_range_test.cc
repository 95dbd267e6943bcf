// Lists whose large values are referenced instead of copied.
#include <gtest/gtest.h>

#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/storage/mvcc/test_engines.h"

namespace stele::storage {
namespace {

class SplicedRangeTest : public ::testing::TestWithParam<EngineKind> {
 protected:
  // Writes 300 keys twice in random order, with values of up to `bytes_max`.
  void Fill(std::size_t bytes_max) {
    std::mt19937 random(3);  // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable
    for (std::uint64_t index = 1; index <= 600; ++index) {
      stelepb::Command command;
      command.mutable_put()->set_key(absl::StrCat("k", random() % 300));
      command.mutable_put()->set_value(absl::StrCat(index) +
                                       std::string(random() % bytes_max, 'v'));
      ApplyOutput output;
      const raft::Entry entry{{raft::Index{index}, raft::Term{1}},
                              raft::EntryType::kNormal,
                              command.SerializeAsString()};
      ASSERT_TRUE(store_->Apply({entry}, &output).ok());
      // The version before is the same from memory as from the engine's history.
      std::vector<EventBatch> history;
      std::int64_t next = 0;
      const std::shared_ptr<const ReadView> view = store_->View();
      ASSERT_TRUE(
          view->ReadEvents("k", "l", output.current_revision, true, 1, 1, &history, &next).ok());
      const auto previous = view->Previous(output.events[0].events[0]).value();
      const auto stored = history.at(0).events.at(0).prev_kv;
      ASSERT_EQ(previous ? previous->SerializeAsString() : "",
                stored ? stored->SerializeAsString() : "");
      if (index == 500) {
        ASSERT_TRUE(engine_->engine().Flush().ok());
      }
    }
  }

  static etcdserverpb::RangeRequest List(std::int64_t revision, std::int64_t limit) {
    etcdserverpb::RangeRequest request;
    request.set_key("k");
    request.set_range_end("l");
    request.set_revision(revision);
    request.set_limit(limit);
    return request;
  }

  // From single reads, which take another way than lists.
  std::string Expected(etcdserverpb::RangeRequest request) const {
    request.set_keys_only(true);
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(store_->View()->Range(request, &response).ok());
    for (mvccpb::KeyValue& kv : *response.mutable_kvs()) {
      etcdserverpb::RangeRequest one;
      one.set_key(kv.key());
      one.set_revision(request.revision());
      etcdserverpb::RangeResponse read;
      EXPECT_TRUE(store_->View()->Range(one, &read).ok());
      kv = read.kvs(0);
    }
    response.clear_header();
    return response.SerializeAsString();
  }

  static std::string Joined(const std::string& own, const Splices& splices) {
    std::string whole;
    for (const std::string_view piece : splices.Pieces(own)) whole.append(piece);
    return whole;
  }

  std::unique_ptr<TestEngine> engine_ = MakeTestEngine(GetParam());
  // A part of the values comes from memory, and the rest from the engine.
  std::unique_ptr<StateMachine> store_ =
      StateMachine::Open(&engine_->engine(), {.written_value_bytes = 200'000}).value();
};

TEST_P(SplicedRangeTest, GivesTheSameBytesAlsoWhenRepeated) {
  Fill(8000);
  for (const auto& request : {List(0, 0), List(0, 150), List(400, 0), List(590, 20)}) {
    for (int repetition = 0; repetition < 4; ++repetition) {
      std::string own = "header";
      Splices splices;
      ASSERT_TRUE(store_->View()->EncodeSplicedRange(request, {}, &own, &splices).ok());
      ASSERT_EQ(Joined(own, splices), "header" + Expected(request));
      if (repetition == 0) {
        EXPECT_GT(splices.bytes, own.size());
      }
    }
  }
}

TEST_P(SplicedRangeTest, CopiesSmallValues) {
  Fill(200);
  std::string own;
  Splices splices;
  ASSERT_TRUE(store_->View()->EncodeSplicedRange(List(0, 0), {}, &own, &splices).ok());
  EXPECT_EQ(own, Expected(List(0, 0)));
  EXPECT_TRUE(splices.owners.empty());
}

// A slow client may still be reading when a snapshot replaces the store.
TEST_P(SplicedRangeTest, OutlivesTheStore) {
  Fill(8000);
  const std::string expected = Expected(List(0, 0));
  std::string own;
  Splices splices;
  ASSERT_TRUE(store_->View()->EncodeSplicedRange(List(0, 0), {}, &own, &splices).ok());
  store_.reset();
  engine_.reset();
  EXPECT_EQ(Joined(own, splices), expected);
}

TEST_P(SplicedRangeTest, StopsAtTheBound) {
  Fill(8000);
  std::string own;
  Splices splices;
  EXPECT_TRUE(absl::IsCancelled(
      store_->View()->EncodeSplicedRange(List(0, 0), {.bytes_max = 100'000}, &own, &splices)));
}

INSTANTIATE_TEST_SUITE_P(Engines, SplicedRangeTest,
                         ::testing::Values(EngineKind::kMem, EngineKind::kRocks));

}  // namespace
}  // namespace stele::storage
