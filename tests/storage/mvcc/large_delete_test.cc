// Deletes that take several engine batches: atomicity for readers and across crashes, and history.
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "src/raft/check.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

using stelepb::Command;
using Records = std::map<std::pair<int, std::string>, std::string>;

constexpr std::int64_t kLease = 5;
constexpr std::size_t kTenDeletions = 5500;

struct ObservedEngine final : MemEngine {
  absl::Status Write(WriteBatch* batch) override {
    absl::Status status = MemEngine::Write(batch);
    if (written) written();
    return status;
  }

  std::function<void()> written;
};

std::string Key(int number) { return absl::StrCat("k", 100'000 + number); }

void SetRange(int first, int end, etcdserverpb::DeleteRangeRequest* request) {
  request->set_key(Key(first));
  request->set_range_end(Key(end));
}

Command DeleteCommand(int first, int end) {
  Command command;
  command.set_request_id(1);
  SetRange(first, end, command.mutable_delete_range());
  return command;
}

Command ExpiryCommand() {
  Command command;
  command.mutable_lease_revoke()->set_id(kLease);
  command.mutable_lease_revoke()->set_expired_in_term(1);
  return command;
}

void AddPut(const std::string& key, std::int64_t lease, Command* command) {
  etcdserverpb::PutRequest* put = command->mutable_txn()->add_success()->mutable_request_put();
  put->set_key(key);
  put->set_value("value");
  put->set_lease(lease);
}

// Writes before and after its delete, and fails at the end unless `last_lease` exists.
Command TxnCommand(std::int64_t last_lease) {
  Command command;
  command.set_request_id(1);
  AddPut("a", kLease, &command);
  AddPut(Key(0), 0, &command);
  SetRange(1, 60, command.mutable_txn()->add_success()->mutable_request_delete_range());
  command.mutable_txn()->add_success()->mutable_request_range()->set_key("a");
  AddPut("z", last_lease, &command);
  return command;
}

// A store with `keys` keys on one lease, at revision 2.
class FilledStore {
 public:
  FilledStore(int keys, std::size_t spill_bytes) : spill_bytes_(spill_bytes) {
    Open();
    Command grant;
    grant.mutable_lease_grant()->set_id(kLease);
    Command fill;
    for (int i = 0; i < keys; ++i) AddPut(Key(i), kLease, &fill);
    Apply({grant, fill});
    STELE_CHECK(engine_.Flush().ok());
  }

  void Open() {
    absl::StatusOr<std::unique_ptr<StateMachine>> opened =
        StateMachine::Open(&engine_, {.spill_bytes = spill_bytes_});
    STELE_CHECK(opened.ok());
    store_ = *std::move(opened);
  }

  std::vector<raft::Entry> EntriesOf(const std::vector<Command>& commands) const {
    std::vector<raft::Entry> entries;
    raft::Index index = store_->applied_index();
    for (const Command& command : commands) {
      index = index.Next();
      entries.push_back(
          {{index, raft::Term{1}}, raft::EntryType::kNormal, command.SerializeAsString()});
    }
    return entries;
  }

  ApplyOutput Apply(const std::vector<Command>& commands) {
    ApplyOutput output;
    STELE_CHECK(store_->Apply(EntriesOf(commands), &output).ok());
    return output;
  }

  Records Dump() {
    Records records;
    const std::shared_ptr<const EngineSnapshot> snapshot = engine_.Snapshot();
    for (int family = 0; family < kFamilies; ++family) {
      const auto iterator = snapshot->NewIterator(static_cast<Family>(family), "");
      for (iterator->Seek(""); iterator->Valid(); iterator->Next()) {
        records[{family, std::string(iterator->key())}] = iterator->value();
      }
    }
    return records;
  }

  ObservedEngine& engine() { return engine_; }
  StateMachine& store() { return *store_; }

 private:
  const std::size_t spill_bytes_;
  ObservedEngine engine_;
  std::unique_ptr<StateMachine> store_;
};

class SpilledCommandTest : public ::testing::TestWithParam<int> {
 protected:
  static Command Tested() {
    const std::vector<Command> commands = {DeleteCommand(0, 60), ExpiryCommand(),
                                           TxnCommand(kLease), TxnCommand(kLease + 1)};
    return commands.at(static_cast<std::size_t>(GetParam()));
  }
};

// Crashes after every batch of the command, and then after every batch of the rollback.
TEST_P(SpilledCommandTest, ACrashLeavesAllOrNothing) {
  FilledStore reference(60, StateMachineOptions().spill_bytes);
  const Records before = reference.Dump();
  ASSERT_FALSE(reference.Apply({Tested()}).spilled);
  const Records after = reference.Dump();

  for (std::size_t kept = 0;; ++kept) {
    for (std::size_t kept_of_rollback = 0;; ++kept_of_rollback) {
      FilledStore tested(60, kTenDeletions);
      ASSERT_TRUE(tested.Apply({Tested()}).spilled);
      ASSERT_EQ(tested.Dump(), after);
      if (kept == tested.engine().UnflushedBatches()) {
        EXPECT_GE(kept, 5U);
        return;
      }
      tested.engine().CrashKeeping(kept);
      tested.Open();
      if (kept_of_rollback > tested.engine().UnflushedBatches()) break;
      tested.engine().CrashKeeping(kept_of_rollback);
      tested.Open();
      ASSERT_EQ(tested.Dump(), before) << kept << " " << kept_of_rollback;
      tested.Apply({Tested()});
      ASSERT_EQ(tested.Dump(), after) << kept << " " << kept_of_rollback;
    }
  }
}

TEST_P(SpilledCommandTest, ReadersSeeNoPartOfIt) {
  FilledStore tested(60, kTenDeletions);
  const auto read = [&tested] {
    std::string responses;
    etcdserverpb::RangeRequest request;
    for (const std::string& key : {Key(0), Key(1), Key(59), std::string("a")}) {
      request.set_key(key);
      EXPECT_TRUE(tested.store().View()->EncodeRange(request, {}, &responses).ok());
    }
    request.set_range_end("zz");
    EXPECT_TRUE(tested.store().View()->EncodeRange(request, {}, &responses).ok());
    return responses;
  };
  const std::string before = read();
  tested.engine().written = [&] { EXPECT_EQ(read(), before); };
  tested.Apply({Tested()});
  tested.engine().written = nullptr;
  const std::string after = read();
  tested.Open();  // without anything cached
  EXPECT_EQ(read(), after);
}

INSTANTIATE_TEST_SUITE_P(RangeExpiryTxnFailedTxn, SpilledCommandTest, ::testing::Range(0, 4));

// Programs without the rollback refuse any first byte but 2.
TEST(LargeDeleteTest, OnlyAPartialRevisionChangesTheVersionByte) {
  FilledStore tested(25, kTenDeletions);
  std::string versions;
  tested.engine().written = [&] {
    versions += tested.engine().Snapshot()->Get(Family::kMeta, kStateKey)->value().front();
  };
  tested.Apply({DeleteCommand(0, 25)});
  EXPECT_EQ(versions, "\x82\x82\x02");
}

TEST(LargeDeleteTest, ApplyPrefixStopsWhenManySmallDeletesAddUp) {
  FilledStore tested(60, kTenDeletions);
  const std::vector<raft::Entry> entries =
      tested.EntriesOf({DeleteCommand(0, 6), DeleteCommand(6, 12), DeleteCommand(12, 18)});
  ApplyOutput output;
  ASSERT_TRUE(tested.store().ApplyPrefix(entries, &output).ok());
  EXPECT_EQ(output.applied_index, entries[1].id.index);
  EXPECT_EQ(output.results.size(), 2U);
  EXPECT_FALSE(output.spilled);
}

TEST(LargeDeleteTest, ALeaseOfManyPagesIncludesKeysOfTheSamePass) {
  FilledStore tested(10'000, std::size_t{1} << 20U);
  Command moves;
  for (const int number : {0, 5000, 9999}) {
    AddPut(Key(number), 0, &moves);
    AddPut(Key(number) + "+", kLease, &moves);
  }
  EXPECT_EQ(tested.Apply({moves, ExpiryCommand()}).counts.deletes, 10'000U);
  while (*tested.store().CountKeysStep()) {
  }
  EXPECT_EQ(tested.store().View()->key_count(), 3U);
}

TEST(LargeDeleteTest, HistoryIsReadByKeyOrReportedAsTooLarge) {
  constexpr int kKeys = 21'000;
  FilledStore tested(kKeys, StateMachineOptions().spill_bytes);
  tested.Apply({DeleteCommand(0, 1), DeleteCommand(1, kKeys)});
  const auto read = [&](const std::string& end, std::int64_t from) {
    std::vector<EventBatch> batches;
    std::int64_t next = 0;
    EXPECT_TRUE(tested.store()
                    .View()
                    ->ReadEvents(Key(0), end, from, true, 1 << 20, 100, &batches, &next)
                    .ok());
    std::string text;
    for (const EventBatch& batch : batches) {
      absl::StrAppend(&text, batch.revision, ":", batch.events.size(),
                      batch.too_large ? "! " : " ");
    }
    return absl::StrCat(text, "next ", next);
  };
  EXPECT_EQ(read(Key(kKeys), 3), "3:1 next 4");
  EXPECT_EQ(read(Key(kKeys), 4), "4:0! next 5");
  EXPECT_EQ(read(Key(10), 4), "4:9 next 5");
}

}  // namespace
}  // namespace stele::storage
