// A compressed transaction has the effect of the plain one, and a bounded cost in memory.
#include "src/storage/state_machine/packed_txn.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "src/storage/deep_message.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

stelepb::Command TxnOf(const std::string& value, std::uint64_t request_id = 7) {
  stelepb::Command command;
  command.set_request_id(request_id);
  etcdserverpb::PutRequest* put = command.mutable_txn()->add_success()->mutable_request_put();
  put->set_key("key");
  put->set_value(value);
  command.set_apply_rule(6);
  command.set_time_ms(1234);
  return command;
}

stelepb::Command Parsed(const std::string& bytes) {
  stelepb::Command command;
  EXPECT_TRUE(ParseDeepMessage(bytes, kCommandDepthMax, &command));
  return command;
}

void ExpectRoundTrip(const stelepb::Command& plain) {
  stelepb::Command command = Parsed(PackTxn(plain.SerializeAsString()));
  ASSERT_TRUE(command.has_packed_txn());
  EXPECT_EQ(command.request_id(), plain.request_id());
  EXPECT_EQ(command.time_ms(), plain.time_ms());
  EXPECT_EQ(UnpackTxn(&command), plain.txn().ByteSizeLong());
  EXPECT_EQ(command.SerializeAsString(), plain.SerializeAsString());
}

TEST(PackedTxnTest, EverySizeAndRequestIdComesBack) {
  for (const std::size_t size : {512U, 16'383U, 16'384U, 3'000'000U}) {
    for (const std::uint64_t id : {std::uint64_t{0}, std::uint64_t{1}, UINT64_MAX}) {
      ExpectRoundTrip(TxnOf(std::string(size, 'x'), id));
    }
  }
}

TEST(PackedTxnTest, TheDeepestRequestComesBack) {
  stelepb::Command command;
  etcdserverpb::TxnRequest* txn = command.mutable_txn();
  for (int depth = 2; depth < kRequestDepthMax; depth += 2) {
    txn = txn->add_success()->mutable_request_txn();
    txn->add_compare()->set_key("the same key at each level");
  }
  ExpectRoundTrip(command);
}

TEST(PackedTxnTest, SmallAndRandomTransactionsAndOtherCommandsStayAsTheyAre) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  std::string noise(4096, 0);
  for (char& each : noise) each = static_cast<char>(random());
  stelepb::Command put;
  put.mutable_put()->set_value(std::string(4096, 'x'));
  for (stelepb::Command command : {TxnOf(std::string(400, 'x')), TxnOf(noise), put, {}}) {
    EXPECT_EQ(PackTxn(command.SerializeAsString()), command.SerializeAsString());
    EXPECT_EQ(UnpackTxn(&command), 0);
  }
}

TEST(PackedTxnTest, AMalformedFieldIsNotUnpacked) {
  const std::string good =
      Parsed(PackTxn(TxnOf(std::string(600, 'x')).SerializeAsString())).packed_txn();
  std::vector<std::string> fields = {good + 'x', std::string("\xff\xff\xff\xff\x0f\x00", 6),
                                     "\x01\x10\xff"};
  for (std::size_t size = 0; size < good.size(); ++size) fields.push_back(good.substr(0, size));
  for (const std::string& field : fields) {
    stelepb::Command command;
    command.set_packed_txn(field);
    EXPECT_EQ(UnpackTxn(&command), std::nullopt) << absl::BytesToHexString(field);
  }
}

std::vector<raft::Entry> EntriesOf(const std::string& command, std::uint64_t count) {
  std::vector<raft::Entry> entries;
  for (std::uint64_t index = 1; index <= count; ++index) {
    entries.push_back({{{index}, {1}}, raft::EntryType::kNormal, raft::Payload(command)});
  }
  return entries;
}

TEST(PackedTxnTest, BothFormsLeaveTheSameState) {
  const auto digest_after = [](const std::string& command) {
    MemEngine engine;
    const std::unique_ptr<StateMachine> store = *StateMachine::Open(&engine, {});
    ApplyOutput output;
    EXPECT_TRUE(store->Apply(EntriesOf(command, 2), &output).ok());
    EXPECT_EQ(output.current_revision, 3);
    return store->View()->digest();
  };
  const std::string plain = TxnOf(std::string(5000, 'x')).SerializeAsString();
  EXPECT_EQ(digest_after(PackTxn(plain)), digest_after(plain));
}

TEST(PackedTxnTest, ABatchIsBoundedByWhatItsEntriesStandFor) {
  MemEngine engine;
  const std::unique_ptr<StateMachine> store =
      *StateMachine::Open(&engine, {.spill_bytes = 500'000});  // a value counts twice
  const std::string packed = PackTxn(TxnOf(std::string(100'000, 'x')).SerializeAsString());
  ApplyOutput output;
  ASSERT_TRUE(store->ApplyPrefix(EntriesOf(packed, 100), &output).ok());
  EXPECT_EQ(output.applied_index.value, 3);
}

}  // namespace
}  // namespace stele::storage
