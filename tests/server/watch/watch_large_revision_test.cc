// Revisions that are published without their events, and read from history in slices.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "tests/server/watch/hub_fixture.h"

namespace stele::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Keeps what was written, as a transport does for a client that does not read.
class HoardingCall final : public FakeCall {
 public:
  void Write(std::span<const Bytes> parts) override {
    held_.insert(held_.end(), parts.begin(), parts.end());
    FakeCall::Write(parts);
  }
  void Release() { held_.clear(); }

 private:
  std::vector<Bytes> held_;
};

class LargeRevisionTest : public HubFixture {
 protected:
  // Each slice has one event of 10 bytes on the wire, and a response at most five.
  LargeRevisionTest()
      : HubFixture({.ids = {},
                    .stream_bytes_max = 10,
                    .large_response_bytes = 59,
                    .slice_bytes = 1,
                    .memory = nullptr}) {
    store_.set_events_max(2);
  }

  // Returns the stream. The `created` response is taken.
  WatchStreamId Watch(const std::shared_ptr<FakeCall>& call, const Create& request) {
    const WatchStreamId stream = Open(call);
    hub_->Create(stream, request);
    Run();
    call->Take();
    return stream;
  }

  static Create Fragmented(Create request) {
    request.set_fragment(true);
    return request;
  }

  // One key for each letter.
  storage::EventBatch Deletes(const std::string& keys) {
    std::vector<FakeStore::Change> changes;
    for (const char key : keys) changes.push_back(FakeStore::Delete({key}));
    return Apply(changes);
  }

  void PublishAndRun(std::vector<storage::EventBatch> batches) {
    Publish(std::move(batches));
    Run();
  }

  const std::shared_ptr<FakeCall>& call() const { return call_; }

 private:
  const std::shared_ptr<FakeCall> call_ = std::make_shared<FakeCall>();
};

TEST_F(LargeRevisionTest, ComesInOneResponseBetweenItsNeighbours) {
  Watch(call(), Request("a", "d"));
  PublishAndRun({Deletes("a"), Deletes("abcd"), Deletes("b")});
  PublishAndRun({Deletes("c")});
  EXPECT_THAT(TakeLines(*call()), ElementsAre("#0 @2 del a@2", "#0 @3 del a@3 del b@3 del c@3",
                                              "#0 @4 del b@4", "#0 @5 del c@5"));
}

TEST_F(LargeRevisionTest, WatchersOfOtherKeysReadNoHistory) {
  Watch(call(), Request("a", "c"));
  Watch(call(), Request("f"));
  PublishAndRun({Deletes("cde"), Deletes("f")});
  EXPECT_THAT(TakeLines(*call()), ElementsAre("#0 @3 del f@3"));
  EXPECT_EQ(store_.reads(), 0);
}

TEST_F(LargeRevisionTest, EqualWatchersShareOneRead) {
  for (int i = 0; i < 20; ++i) Watch(call(), Request("a", "z"));
  PublishAndRun({Deletes("abc")});
  EXPECT_EQ(TakeLines(*call()), Lines(20, "#0 @2 del a@2 del b@2 del c@2"));
  EXPECT_EQ(store_.reads(), 1 + 3);
}

TEST_F(LargeRevisionTest, FiltersApply) {
  Create request = Request("a", "z");
  request.add_filters(Create::NODELETE);
  Watch(call(), request);
  Watch(call(), Fragmented(request));
  PublishAndRun({Deletes("abc")});
  EXPECT_THAT(TakeLines(*call()), IsEmpty());
  EXPECT_EQ(hub_->counters().slow_watchers, 0);
}

TEST_F(LargeRevisionTest, AResponseAboveTheLimitCancelsTheWatch) {
  Watch(call(), Request("a", "z"));
  PublishAndRun({Deletes("abcdefg")});
  EXPECT_THAT(TakeLines(*call()),
              ElementsAre(HasSubstr("canceled 'stele: the events of revision 2 do not fit")));
}

TEST_F(LargeRevisionTest, AResponseWaitsForTheMemoryOfEarlierOnes) {
  const auto slow = std::make_shared<HoardingCall>();
  Watch(slow, Request("a", "e"));
  Watch(call(), Request("e", "z"));
  PublishAndRun({Deletes("abcd")});
  PublishAndRun({Deletes("efgh")});
  EXPECT_THAT(TakeLines(*call()), IsEmpty());
  slow->Release();
  Run();
  EXPECT_THAT(TakeLines(*call()), ElementsAre("#0 @3 del e@3 del f@3 del g@3 del h@3"));

  PublishAndRun({Deletes("abcd")});
  PublishAndRun({Deletes("efgh")});
  now_ += absl::Minutes(1);
  Run();
  EXPECT_THAT(TakeLines(*call()),
              ElementsAre(HasSubstr("canceled 'stele: the events of revision 5 have no room")));
}

TEST_F(LargeRevisionTest, FragmentsHaveNoLimitAndNothingComesBetweenThem) {
  const WatchStreamId stream = Watch(call(), Fragmented(Request("a", "h")));
  hub_->Create(stream, Request("x"));
  Run();
  call()->Take();
  call()->SetReading(false);
  PublishAndRun({Deletes("abcdefgh")});
  EXPECT_THAT(TakeLines(*call()), ElementsAre("#0 @2 fragment del a@2"));
  hub_->Create(stream, Request("y"));
  hub_->RequestProgress(stream);
  PublishAndRun({Deletes("x")});
  EXPECT_THAT(TakeLines(*call()), IsEmpty());
  call()->SetReading(true);
  Run();
  EXPECT_THAT(TakeLines(*call()), ElementsAre("#0 @2 fragment del b@2", "#0 @2 fragment del c@2",
                                              "#0 @2 fragment del d@2", "#0 @2 fragment del e@2",
                                              "#0 @2 fragment del f@2", "#0 @2 del g@2",
                                              "#2 @2 created", "#1 @3 del x@3"));
}

TEST_F(LargeRevisionTest, CancelOrCompactionEndsTheFragments) {
  const WatchStreamId stream = Watch(call(), Fragmented(Request("a", "z")));
  call()->SetReading(false);
  PublishAndRun({Deletes("abcd")});
  hub_->Cancel(stream, 0);
  Run();
  EXPECT_THAT(TakeLines(*call()), ElementsAre("#0 @2 fragment del a@2", "#0 @2 canceled"));

  const auto late = std::make_shared<FakeCall>();
  Watch(late, Fragmented(Request("a", "z")));
  late->SetReading(false);
  PublishAndRun({Deletes("abcd"), Deletes("a")});
  store_.Compact(4);
  EXPECT_EQ(hub_->IdleTime(), absl::Minutes(1));
  now_ += absl::Minutes(1);
  Run();
  late->SetReading(true);
  Run();
  EXPECT_THAT(TakeLines(*late),
              ElementsAre("#0 @3 fragment del a@3", "#0 @0 canceled compacted=4"));
}

TEST_F(LargeRevisionTest, ACompactionSparesWatchersThatWereUpToDate) {
  const auto fragmented = std::make_shared<FakeCall>();
  const auto later = std::make_shared<FakeCall>();
  Watch(call(), Request("a", "z"));
  Watch(fragmented, Fragmented(Request("a", "z")));
  Publish({Deletes("abc")});
  for (const char* key : {"d", "e"}) {
    Publish({Deletes(key), Deletes("~")});
    store_.Compact(store_.current_revision());
    hub_->Publish({}, store_.View());
  }
  hub_->Create(Open(later), Request("a", "z", 3));
  Run();
  EXPECT_THAT(TakeLines(*call()),
              ElementsAre("#0 @2 del a@2 del b@2 del c@2", "#0 @3 del d@3", "#0 @5 del e@5"));
  EXPECT_THAT(TakeLines(*fragmented),
              ElementsAre("#0 @2 fragment del a@2", "#0 @2 fragment del b@2", "#0 @2 del c@2",
                          "#0 @3 del d@3", "#0 @5 del e@5"));
  EXPECT_THAT(TakeLines(*later), ElementsAre("#0 @6 created", "#0 @0 canceled compacted=6"));
  EXPECT_EQ(hub_->IdleTime(), absl::InfiniteDuration()) << "a view is still kept";
}

TEST_F(LargeRevisionTest, PreviousValuesBeyondTheirBoundComeFromHistory) {
  Apply({FakeStore::Put("a", "1"), FakeStore::Put("b", "2")});
  WatchOptions options;
  options.previous_bytes_max = 1;
  MakeHub(options);
  Create request = Request("a", "z");
  request.set_prev_kv(true);
  Watch(call(), request);
  PublishAndRun({Deletes("ab")});
  EXPECT_THAT(TakeLines(*call()), ElementsAre("#0 @3 del a@3(was 1) del b@3(was 2)"));
  EXPECT_EQ(store_.previous_reads(), 1);
}

}  // namespace
}  // namespace stele::server
