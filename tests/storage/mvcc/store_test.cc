// What the scripts cannot say: how entries advance the store, what a restart and a count cost, and
// what stops the process.
#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "src/storage/deep_message.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/state_machine/response_reads.h"
#include "src/storage/state_machine/stored_state.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

const std::string kAllKeys(1, '\0');

// Counts what is read from each family of the engine below.
struct ReadCounts {
  std::atomic<int> gets[kFamilies] = {};
  std::atomic<int> moves[kFamilies] = {};
  int writes = 0;
};

class CountingIterator : public Iterator {
 public:
  CountingIterator(std::unique_ptr<Iterator> below, std::atomic<int>* moves)
      : below_(std::move(below)), moves_(moves) {}
  bool Valid() const override { return below_->Valid(); }
  void Seek(std::string_view target) override { ++*moves_, below_->Seek(target); }
  void SeekForPrev(std::string_view target) override { ++*moves_, below_->SeekForPrev(target); }
  void Next() override { ++*moves_, below_->Next(); }
  void Prev() override { ++*moves_, below_->Prev(); }
  std::string_view key() const override { return below_->key(); }
  std::string_view value() const override { return below_->value(); }
  absl::Status status() const override { return below_->status(); }

 private:
  const std::unique_ptr<Iterator> below_;
  std::atomic<int>* const moves_;
};

class CountingSnapshot : public EngineSnapshot {
 public:
  CountingSnapshot(std::shared_ptr<const EngineSnapshot> below, ReadCounts* counts)
      : below_(std::move(below)), counts_(counts) {}
  absl::StatusOr<std::optional<std::string>> Get(Family family,
                                                 std::string_view key) const override {
    ++counts_->gets[static_cast<int>(family)];
    return below_->Get(family, key);
  }
  std::unique_ptr<Iterator> NewIterator(Family family,
                                        std::string_view upper_bound) const override {
    return std::make_unique<CountingIterator>(below_->NewIterator(family, upper_bound),
                                              &counts_->moves[static_cast<int>(family)]);
  }

 private:
  const std::shared_ptr<const EngineSnapshot> below_;
  ReadCounts* const counts_;
};

class CountingEngine : public MemEngine {
 public:
  std::shared_ptr<const EngineSnapshot> Snapshot() override {
    return std::make_shared<const CountingSnapshot>(MemEngine::Snapshot(), &counts);
  }
  absl::Status Write(WriteBatch* batch) override {
    ++counts.writes;
    return MemEngine::Write(batch);
  }
  void Reset() {
    for (auto& count : counts.gets) count = 0;
    for (auto& count : counts.moves) count = 0;
    counts.writes = 0;
  }

  ReadCounts counts;
};

stelepb::Command PutCommand(const std::string& key, const std::string& value) {
  stelepb::Command command;
  command.set_request_id(1);
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value(value);
  return command;
}

class StoreTest : public ::testing::Test {
 protected:
  StoreTest() { Open(); }

  void Open() {
    store_.reset();
    auto opened = StateMachine::Open(&engine_, {});
    ASSERT_TRUE(opened.ok()) << opened.status();
    store_ = *std::move(opened);
  }

  raft::Entry MakeEntry(raft::EntryType type, std::string data) {
    return {{raft::Index{++last_index_}, raft::Term{3}}, type, std::move(data)};
  }

  ApplyOutput Apply(const std::vector<std::string>& datas,
                    raft::EntryType type = raft::EntryType::kNormal) {
    std::vector<raft::Entry> entries;
    for (const std::string& data : datas) {
      entries.push_back(data.empty() ? MakeEntry(type, "") : MakeEntry(type, data));
      if (data.empty()) entries.back().data = raft::Payload();
    }
    ApplyOutput output;
    EXPECT_TRUE(store_->Apply(entries, &output).ok());
    return output;
  }
  ApplyOutput Put(const std::string& key, const std::string& value) {
    return Apply({PutCommand(key, value).SerializeAsString()});
  }
  void PutMany(int count) {
    std::vector<std::string> datas;
    for (int i = 0; i < count; ++i) {
      datas.push_back(PutCommand("key" + std::to_string(i), "value").SerializeAsString());
    }
    Apply(datas);
  }

  CountingEngine engine_;
  std::unique_ptr<StateMachine> store_;
  std::uint64_t last_index_ = 0;
};

TEST_F(StoreTest, EveryEntryAdvancesTheAppliedIndexOnce) {
  Apply({""});
  EXPECT_EQ(store_->applied_index().value, 1U);
  EXPECT_EQ(store_->applied_term().value, 3U);
  Apply({"bytes of a config"}, raft::EntryType::kConfChange);
  EXPECT_EQ(store_->applied_index().value, 2U);
  stelepb::Command refused;
  refused.mutable_lease_revoke()->set_id(77);
  const ApplyOutput output = Apply({refused.SerializeAsString(), "", refused.SerializeAsString()});
  EXPECT_EQ(output.applied_index.value, 5U);
  EXPECT_EQ(output.current_revision, 1);
  EXPECT_TRUE(output.results.empty()) << "nobody waits for request id 0";
  EXPECT_TRUE(output.events.empty());
}

TEST_F(StoreTest, OnePassIsOneBatchWithTheAppliedIndexInIt) {
  engine_.Reset();
  PutMany(100);
  EXPECT_EQ(engine_.counts.writes, 1);
  engine_.CrashKeeping(0);
  Open();
  EXPECT_EQ(store_->applied_index().value, 0U);
  EXPECT_EQ(store_->View()->current_revision(), 1);
}

TEST_F(StoreTest, PassThatReadsItsOwnHistoryIsSplitAtAnEntry) {
  stelepb::Command txn;
  txn.set_request_id(9);
  txn.set_apply_rule(static_cast<std::uint32_t>(ApplyRule::kAnswersBounded));
  auto* range = txn.mutable_txn()->add_success()->mutable_request_range();
  range->set_key("a");
  range->set_revision(2);
  engine_.Reset();
  const ApplyOutput output =
      Apply({PutCommand("a", "1").SerializeAsString(), PutCommand("a", "2").SerializeAsString(),
             txn.SerializeAsString(), PutCommand("a", "3").SerializeAsString()});
  EXPECT_EQ(engine_.counts.writes, 2);
  ASSERT_EQ(output.results.size(), 4U);
  const auto response = std::get<etcdserverpb::TxnResponse>(Completed(output.results[2]).response);
  EXPECT_EQ(response.responses(0).response_range().kvs(0).value(), "1");
  ASSERT_EQ(output.events.size(), 3U);
  EXPECT_EQ((*store_->View()->Previous(output.events[2].events[0]))->value(), "2");
  // A crash may fall between the two.
  engine_.CrashKeeping(1);
  Open();
  EXPECT_EQ(store_->applied_index().value, 2U);
  EXPECT_EQ(store_->View()->current_revision(), 3);
}

TEST_F(StoreTest, TransactionsAsDeepAsRequestsMayBeAreApplied) {
  // Deeper than protobuf parses unasked: a request that comes through must not stop every member.
  constexpr int kDepth = kRequestDepthMax / 2 - 1;
  stelepb::Command command;
  command.set_request_id(1);
  etcdserverpb::TxnRequest* txn = command.mutable_txn();
  for (int i = 1; i < kDepth; ++i) txn = txn->add_success()->mutable_request_txn();
  txn->add_success()->mutable_request_put()->set_key("deep");
  const ApplyOutput output = Apply({command.SerializeAsString()});
  ASSERT_EQ(output.results.size(), 1U);
  EXPECT_TRUE(output.results[0].status.ok());
  ASSERT_EQ(output.events.size(), 1U);
  EXPECT_EQ(output.events[0].events[0].kv->key(), "deep");
}

TEST_F(StoreTest, CountReadsNoValues) {
  PutMany(1000);
  engine_.Reset();
  etcdserverpb::RangeRequest request;
  request.set_key(kAllKeys);
  request.set_range_end(kAllKeys);
  request.set_count_only(true);
  etcdserverpb::RangeResponse response;
  ASSERT_TRUE(store_->View()->Range(request, &response).ok());
  EXPECT_EQ(response.count(), 1000);
  EXPECT_EQ(engine_.counts.gets[static_cast<int>(Family::kRev)], 0);
  EXPECT_EQ(engine_.counts.moves[static_cast<int>(Family::kRev)], 0);

  // A page of a list counts the rest without reading it.
  request.set_count_only(false);
  request.set_limit(10);
  ASSERT_TRUE(store_->View()->Range(request, &response).ok());
  EXPECT_EQ(response.kvs_size(), 10);
  EXPECT_TRUE(response.more());
  // The values are far apart, so each is one lookup.
  EXPECT_EQ(engine_.counts.gets[static_cast<int>(Family::kRev)], 10);
  EXPECT_EQ(engine_.counts.moves[static_cast<int>(Family::kRev)], 0);
}

TEST_F(StoreTest, OpeningReadsNoKeys) {
  PutMany(1000);
  engine_.Reset();
  Open();
  for (const Family family : {Family::kKey, Family::kHistory, Family::kRev}) {
    EXPECT_EQ(engine_.counts.gets[static_cast<int>(family)], 0);
    EXPECT_EQ(engine_.counts.moves[static_cast<int>(family)], 0);
  }
  EXPECT_LT(engine_.counts.moves[static_cast<int>(Family::kMeta)], 10);
  EXPECT_EQ(store_->View()->current_revision(), 1001);
}

TEST_F(StoreTest, CompactionWorksInProportionToNewHistory) {
  PutMany(1000);
  const auto compact = [&](std::int64_t revision) {
    stelepb::Command command;
    command.mutable_compact()->set_revision(revision);
    Apply({command.SerializeAsString()});
    while (*store_->CompactStep()) {
    }
    EXPECT_TRUE(store_->CompactionFinished(revision));
    EXPECT_FALSE(store_->CompactionFinished(revision + 1));
  };
  compact(1001);
  Put("key7", "new");
  Put("key8", "new");
  engine_.Reset();
  compact(1003);
  EXPECT_LT(engine_.counts.moves[static_cast<int>(Family::kRev)], 10);
}

TEST_F(StoreTest, CompactionStepsReadNothingAndSurviveALaterCompaction) {
  PutMany(1000);
  stelepb::Command remove;
  remove.mutable_delete_range()->set_key(kAllKeys);
  remove.mutable_delete_range()->set_range_end(kAllKeys);
  stelepb::Command compact;
  compact.mutable_compact()->set_revision(1002);
  Apply({remove.SerializeAsString(), compact.SerializeAsString()});
  std::function<void()> read = store_->ReadForCompaction();
  Put("last", "x");
  compact.mutable_compact()->set_revision(1003);
  Apply({compact.SerializeAsString()});
  for (bool more = true; more; read = store_->ReadForCompaction()) {
    if (read) read();
    engine_.Reset();
    more = *store_->CompactStep();
    ASSERT_EQ(engine_.counts.moves[static_cast<int>(Family::kRev)], 0);
    ASSERT_EQ(engine_.counts.gets[static_cast<int>(Family::kRev)], 0);
  }
  EXPECT_EQ(store_->View()->compacted_versions(), 2000);
}

// Behaviour 10: what is stored is the revision, not the newest key.
TEST_F(StoreTest, RevisionSurvivesTheLossOfEveryKey) {
  PutMany(5);
  stelepb::Command remove;
  remove.mutable_delete_range()->set_key(kAllKeys);
  remove.mutable_delete_range()->set_range_end(kAllKeys);
  Apply({remove.SerializeAsString()});
  // One more revision that compaction can take away completely.
  Put("last", "x");
  Apply({remove.SerializeAsString()});
  stelepb::Command compact;
  compact.mutable_compact()->set_revision(9);  // 5 puts, a delete, a put, a delete
  Apply({compact.SerializeAsString()});
  while (*store_->CompactStep()) {
  }
  ASSERT_TRUE(engine_.Flush().ok());
  engine_.CrashKeeping(0);
  Open();
  EXPECT_EQ(store_->View()->current_revision(), 9);
  Put("next", "x");
  EXPECT_EQ(store_->View()->current_revision(), 10);
}

TEST_F(StoreTest, MembersAreBootstrappedOnceAndDescribeThemselves) {
  stelepb::MemberRecord member;
  member.set_id(11);
  member.add_peer_urls("http://a:1");
  ASSERT_TRUE(store_->Bootstrap({member}).ok());
  stelepb::MemberRecord other;
  other.set_id(12);
  ASSERT_TRUE(store_->Bootstrap({other}).ok());
  ASSERT_EQ(store_->View()->Members().size(), 1U);

  stelepb::Command command;
  command.mutable_member_attributes()->set_member_id(11);
  command.mutable_member_attributes()->set_name("one");
  command.mutable_member_attributes()->add_client_urls("http://a:2");
  EXPECT_TRUE(Apply({command.SerializeAsString()}).members_changed);
  Open();
  const std::vector<stelepb::MemberRecord> members = store_->View()->Members();
  ASSERT_EQ(members.size(), 1U);
  EXPECT_EQ(members[0].name(), "one");
  EXPECT_EQ(members[0].client_urls(0), "http://a:2");
  EXPECT_EQ(members[0].peer_urls(0), "http://a:1");

  command.mutable_member_attributes()->set_member_id(99);
  command.set_request_id(5);
  const ApplyOutput output = Apply({command.SerializeAsString()});
  EXPECT_FALSE(output.members_changed);
  EXPECT_EQ(output.results[0].status.code(), absl::StatusCode::kNotFound);
}

// Entries of rules 1 to 6 keep this effect.
TEST_F(StoreTest, ATransactionThatWritesAndReadsTooMuchChangesNothing) {
  Put("large", std::string(1 << 20, 'x'));
  stelepb::Command command;
  command.set_request_id(2);
  command.mutable_txn()->add_success()->mutable_request_put()->set_key("small");
  const auto apply = [&](int ranges) {
    while (command.txn().success_size() <= ranges) {
      command.mutable_txn()->add_success()->mutable_request_range()->set_key("large");
    }
    return Apply({command.SerializeAsString()}).results.at(0).status;
  };
  EXPECT_TRUE(apply(100).ok()) << "of an older release, which knew no bound";
  command.set_apply_rule(static_cast<std::uint32_t>(ApplyRule::kAnswersBounded));
  const std::int64_t revision = store_->View()->current_revision();
  EXPECT_TRUE(absl::IsOutOfRange(apply(100)));
  EXPECT_EQ(store_->View()->current_revision(), revision);
  command.mutable_txn()->mutable_success()->DeleteSubrange(61, 40);
  EXPECT_TRUE(apply(60).ok());
  command.set_apply_rule(static_cast<std::uint32_t>(ApplyRule::kSafeDefaults));
  EXPECT_TRUE(apply(100).ok());
}

TEST_F(StoreTest, ApplyReadsNoValueForAResponse) {
  PutMany(100);
  stelepb::Command command = PutCommand("key1", "new");
  command.mutable_put()->set_prev_kv(true);
  stelepb::Command txn;
  txn.set_request_id(2);
  txn.set_apply_rule(static_cast<std::uint32_t>(ApplyRule::kSafeDefaults));
  auto* const range = txn.mutable_txn()->add_success()->mutable_request_range();
  range->set_key("key");
  range->set_range_end(kAllKeys);
  auto* const deletion = txn.mutable_txn()->add_success()->mutable_request_delete_range();
  deletion->set_key("key");
  deletion->set_range_end(kAllKeys);
  deletion->set_prev_kv(true);
  stelepb::Command compact;
  compact.mutable_compact()->set_revision(103);
  engine_.Reset();
  const ApplyOutput output =
      Apply({command.SerializeAsString(), txn.SerializeAsString(), compact.SerializeAsString()});
  const int changes = static_cast<int>(Family::kRev);
  EXPECT_EQ(engine_.counts.gets[changes] + engine_.counts.moves[changes], 0);
  ASSERT_EQ(store_->View()->compact_revision(), 103);
  while (store_->CompactStep().value()) {
  }

  CommandResult cut = output.results.at(1);
  EXPECT_TRUE(absl::IsCancelled(CompleteResponse({.bytes_max = 5000}, &cut)));
  const auto put = std::get<etcdserverpb::PutResponse>(Completed(output.results.at(0)).response);
  EXPECT_EQ(put.prev_kv().value(), "value");
  const auto whole = std::get<etcdserverpb::TxnResponse>(Completed(output.results.at(1)).response);
  ASSERT_EQ(whole.responses(0).response_range().kvs_size(), 100);
  ASSERT_EQ(whole.responses(1).response_delete_range().prev_kvs_size(), 100);
  EXPECT_EQ(whole.responses(1).response_delete_range().prev_kvs(1).value(), "new");
}

TEST_F(StoreTest, PutsThatKeepLargeValuesAreWrittenInParts) {
  stelepb::Command command;
  for (char key = 'a'; key <= 'z'; ++key) {
    Put({key}, std::string(1 << 20, key));
    auto* const put = command.mutable_txn()->add_success()->mutable_request_put();
    put->set_key({key});
    put->set_ignore_value(true);
  }
  EXPECT_TRUE(Apply({command.SerializeAsString()}).spilled);
  etcdserverpb::RangeRequest request;
  request.set_key("m");
  etcdserverpb::RangeResponse response;
  ASSERT_TRUE(store_->View()->Range(request, &response).ok());
  EXPECT_EQ(response.kvs(0).version(), 2);
  EXPECT_TRUE(response.kvs(0).value() == std::string(1 << 20, 'm'));
}

TEST_F(StoreTest, ASortedRangeNeedsMemoryForItsLimit) {
  PutMany(5000);
  etcdserverpb::RangeRequest request;
  request.set_key("key");
  request.set_range_end(kAllKeys);
  request.set_sort_order(etcdserverpb::RangeRequest::DESCEND);
  for (const auto target : {etcdserverpb::RangeRequest::MOD, etcdserverpb::RangeRequest::VALUE}) {
    request.set_sort_target(target);
    for (const int limit : {3, 1000, 0}) {
      request.set_limit(limit);
      std::string bytes;
      const absl::Status read = store_->View()->EncodeRange(request, {.bytes_max = 20'000}, &bytes);
      EXPECT_EQ(read.code(), limit == 3 ? absl::StatusCode::kOk : absl::StatusCode::kCancelled);
    }
  }
}

TEST_F(StoreTest, HistoryOfAQuietRangeCostsNoMoreThanItsKeys) {
  PutMany(1500);
  const std::int64_t from = store_->View()->current_revision() + 1;
  stelepb::Command busy;
  for (int i = 0; i < 1000; ++i) {
    busy.mutable_txn()->add_success()->mutable_request_put()->set_key("other" + std::to_string(i));
  }
  Apply(std::vector<std::string>(30, busy.SerializeAsString()));
  Put("key7", "changed");
  engine_.Reset();
  std::vector<EventBatch> batches;
  std::int64_t next = 0;
  ASSERT_TRUE(
      store_->View()->ReadEvents("key", "kez", from, false, 1 << 20, 1000, &batches, &next).ok());
  ASSERT_EQ(batches.size(), 1U);
  EXPECT_EQ(batches[0].events.at(0).kv->value(), "changed");
  EXPECT_EQ(next, store_->View()->current_revision() + 1);
  EXPECT_LT(engine_.counts.moves[static_cast<int>(Family::kRev)], 1500);
}

TEST_F(StoreTest, PreviousValuesCountAgainstASliceOfHistory) {
  std::vector<std::string> deletes;
  for (char key = 'a'; key <= 'j'; ++key) {
    Put({key}, std::string(100'000, key));
    stelepb::Command command;
    command.mutable_delete_range()->set_key({key});
    deletes.push_back(command.SerializeAsString());
  }
  const std::int64_t from = store_->View()->current_revision() + 1;
  Apply(deletes);
  std::vector<EventBatch> batches;
  std::int64_t next = 0;
  ASSERT_TRUE(
      store_->View()->ReadEvents("a", "z", from, true, 150'000, 1000, &batches, &next).ok());
  EXPECT_EQ(batches.size(), 2U);
}

TEST_F(StoreTest, DurableAppliedIsWhatWasFlushed) {
  EXPECT_EQ(store_->DurableApplied()->index.value, 0U);
  Put("a", "1");
  EXPECT_EQ(store_->DurableApplied()->index.value, 0U);
  ASSERT_TRUE(engine_.Flush().ok());
  Put("a", "2");
  EXPECT_EQ(store_->DurableApplied()->index.value, 1U);
  EXPECT_EQ(store_->DurableApplied()->term.value, 3U);
}

TEST_F(StoreTest, AnOldValueIsReadOnlyForWhoAsks) {
  Put("a", "1");
  engine_.Reset();
  const ApplyOutput output = Put("a", "2");
  EXPECT_EQ(engine_.counts.gets[static_cast<int>(Family::kRev)], 0);
  const auto previous = store_->View()->Previous(output.events.at(0).events.at(0));
  ASSERT_TRUE(previous.ok());
  EXPECT_EQ((*previous)->value(), "1");
  EXPECT_EQ((*previous)->mod_revision(), 2);
}

TEST_F(StoreTest, AKeyWrittenBeforeIsNotLookedUpAgain) {
  Put("a", "1");
  engine_.Reset();
  Put("a", "2");
  Put("a", "3");
  EXPECT_EQ(engine_.counts.gets[static_cast<int>(Family::kKey)], 0);
}

// Views are for any thread while the apply thread goes on (run under tsan).
TEST_F(StoreTest, ReadersDoNotDisturbTheWriter) {
  std::atomic<bool> stop = false;
  std::vector<std::thread> readers;
  for (int i = 0; i < 2; ++i) {
    readers.emplace_back([&] {
      std::int64_t last = 0;
      while (!stop) {
        const std::shared_ptr<const ReadView> view = store_->View();
        etcdserverpb::RangeRequest request;
        request.set_key("k");
        request.set_range_end("l");
        etcdserverpb::RangeResponse response;
        ASSERT_TRUE(view->Range(request, &response).ok());
        ASSERT_GE(view->current_revision(), last);
        last = view->current_revision();
        ASSERT_EQ(response.header().revision(), last);
        // One put a revision and never the same key: the view is consistent in itself.
        ASSERT_EQ(response.count(), last - 1);
      }
    });
  }
  for (int i = 0; i < 300; ++i) Put("k" + std::to_string(i), "v");
  stop = true;
  for (std::thread& reader : readers) reader.join();
}

std::string CheckCommand() {
  stelepb::Command command;
  command.mutable_state_check();
  return command.SerializeAsString();
}

// The digest that a new store has behind these commands, applied so many at a time.
StateDigest DigestBehind(const std::vector<std::string>& commands, std::size_t per_pass) {
  MemEngine engine;
  std::vector<StateCheckResult> checks;
  std::uint64_t index = 0;
  for (std::size_t first = 0; first < commands.size(); first += per_pass) {
    // A restart before every pass.
    auto store = StateMachine::Open(&engine, {});
    std::vector<raft::Entry> entries;
    for (std::size_t i = first; i < std::min(commands.size(), first + per_pass); ++i) {
      entries.push_back({{raft::Index{++index}, raft::Term{3}}, raft::EntryType::kNormal, {}});
      if (!commands[i].empty()) entries.back().data = commands[i];
    }
    ApplyOutput output;
    EXPECT_TRUE((*store)->Apply(entries, &output).ok());
    for (const StateCheckResult& check : output.state_checks) checks.push_back(check);
  }
  EXPECT_EQ(checks.size(), 1U);
  EXPECT_EQ(checks.at(0).index.value, commands.size());
  return checks.at(0).digest;
}

TEST(StateDigestTest, DependsOnWhatWasAppliedOnly) {
  const std::vector<std::string> commands = {PutCommand("a", "1").SerializeAsString(), "",
                                             PutCommand("a", "2").SerializeAsString(),
                                             CheckCommand()};
  const StateDigest together = DigestBehind(commands, commands.size());
  EXPECT_NE(together, StateDigest());
  EXPECT_EQ(DigestBehind(commands, 1), together);
  EXPECT_EQ(DigestBehind(commands, 3), together);
}

TEST(StateDigestTest, ShowsAnyDifference) {
  const auto of = [](const char* first, const char* second) {
    return DigestBehind({PutCommand("a", first).SerializeAsString(),
                         PutCommand("a", second).SerializeAsString(), CheckCommand()},
                        3);
  };
  EXPECT_EQ(of("1", "2"), of("1", "2"));
  EXPECT_NE(of("1", "2"), of("1", "3"));
  EXPECT_NE(of("1", "2"), of("3", "2")) << "an overwritten value counts, too";
}

TEST(StateDigestTest, CoversAlarms) {
  const auto raise = [](std::uint64_t member) {
    stelepb::Command command;
    command.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    command.mutable_alarm()->set_memberid(member);
    command.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    return command.SerializeAsString();
  };
  const std::string put = PutCommand("a", "1").SerializeAsString();
  const StateDigest one = DigestBehind({raise(1), put, CheckCommand()}, 3);
  EXPECT_EQ(DigestBehind({raise(1), put, CheckCommand()}, 1), one) << "a restart forgets none";
  EXPECT_NE(DigestBehind({raise(2), put, CheckCommand()}, 3), one);
}

using StoreDeathTest = StoreTest;

TEST_F(StoreDeathTest, WhatCannotBeUnderstoodStopsTheProcess) {
  EXPECT_DEATH(Apply({"\xff\xff\xff not a command"}), "command_is_known");
  stelepb::Command nothing;
  nothing.set_request_id(5);
  EXPECT_DEATH(Apply({nothing.SerializeAsString()}), "command_is_known");
  // Field 100 of a newer program.
  EXPECT_DEATH(Apply({std::string("\xa2\x06\x01x", 4)}), "command_is_known");
}

TEST_F(StoreDeathTest, GapInTheLogStopsTheProcess) {
  ++last_index_;
  EXPECT_DEATH(Apply({""}), "index");
}

TEST(StoredStateTest, OtherFormatIsRefused) {
  std::string bytes = EncodeStoredState({});
  ASSERT_TRUE(DecodeStoredState(bytes).ok());
  EXPECT_FALSE(DecodeStoredState(bytes + "x").ok());
  bytes[0] = 8;
  EXPECT_EQ(DecodeStoredState(bytes).status(),
            absl::FailedPreconditionError(
                "the store has format version 8; this program knows only versions 2 to 7"));
}

// The history of a range may be full of records that a compaction has removed.
TEST_F(StoreTest, ARecentRevisionIsReadWithoutScanningTheHistory) {
  for (int i = 0; i < 200; ++i) {
    Apply({PutCommand("k" + std::to_string(i % 100), "v").SerializeAsString()});
  }
  const std::int64_t past = store_->View()->current_revision();
  Apply({PutCommand("k7", "new").SerializeAsString()});
  etcdserverpb::RangeRequest request;
  request.set_key("k");
  request.set_range_end("l");
  request.set_revision(past);
  etcdserverpb::RangeResponse response;
  engine_.Reset();
  ASSERT_TRUE(store_->View()->Range(request, &response).ok());
  EXPECT_EQ(response.kvs_size(), 100);
  EXPECT_LE(engine_.counts.moves[static_cast<int>(Family::kHistory)], 1);
}

}  // namespace
}  // namespace stele::storage
