#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "src/storage/mvcc/state_machine.h"
#include "src/storage/tables/quota_record.h"
#include "tests/storage/mvcc/quota_scan.h"
#include "tests/storage/mvcc/random_commands.h"
#include "tests/storage/mvcc/test_engines.h"

namespace stele::storage {
namespace {

stelepb::Command QuotaCommand(const QuotaName& name, std::int64_t keys, std::int64_t bytes) {
  stelepb::QuotaLimits limits;
  limits.set_keys(keys);
  limits.set_leases(keys);
  limits.set_bytes(bytes);
  stelepb::Command command;
  command.mutable_setting()->set_name(QuotaSetting(name));
  command.mutable_setting()->set_value(limits.SerializeAsString());
  return command;
}

class QuotaTest : public ::testing::Test {
 protected:
  QuotaTest() { OpenStore({}); }

  void OpenStore(const StateMachineOptions& options) {
    store_ = *StateMachine::Open(&engine_->engine(), options);
  }

  void Append(stelepb::Command command) {
    command.set_request_id(1);
    log_.push_back({{raft::Index{log_.size() + 1}, raft::Term{2}},
                    raft::EntryType::kNormal,
                    command.SerializeAsString()});
  }

  // The answer to the last command.
  absl::Status CatchUp() {
    ApplyOutput output;
    const auto next = static_cast<std::ptrdiff_t>(store_->applied_index().value);
    EXPECT_TRUE(store_->Apply({log_.begin() + next, log_.end()}, &output).ok());
    return output.results.back().status;
  }

  absl::Status Do(const stelepb::Command& command) {
    Append(command);
    return CatchUp();
  }

  static stelepb::Command PutOf(const std::string& key, std::size_t size) {
    stelepb::Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value(std::string(size, 'v'));
    return command;
  }

  stelepb::QuotaUse OnlyQuota() const { return QuotasOf(store_->View()->Settings("")).at(0); }

  std::unique_ptr<TestEngine> engine_ = MakeTestEngine(EngineKind::kMem);
  std::unique_ptr<StateMachine> store_;
  std::vector<raft::Entry> log_;
};

TEST_F(QuotaTest, ATransactionIsJudgedByItsNetEffectAfterEarlierEntriesOfTheBatch) {
  Append(QuotaCommand({false, "/a/"}, 2, 0));
  Append(PutOf("/a/1", 1));
  Append(PutOf("/a/2", 1));
  const absl::Status refused = Do(PutOf("/a/3", 1));
  EXPECT_TRUE(absl::IsResourceExhausted(refused));
  EXPECT_EQ(RefusingQuota(refused), "quota/prefix//a/");
  EXPECT_EQ(store_->View()->current_revision(), 3);
  stelepb::Command swap;
  *swap.mutable_txn()->add_success()->mutable_request_put() = PutOf("/a/3", 1).put();
  swap.mutable_txn()->add_success()->mutable_request_delete_range()->set_key("/a/1");
  EXPECT_TRUE(Do(swap).ok());
  EXPECT_TRUE(Do(PutOf("/b", 1)).ok());
  EXPECT_TRUE(store_->View()->Alarms().empty());
}

TEST_F(QuotaTest, ExistingKeysMayShrinkAndGrowALittleEvenFarAboveTheLimit) {
  EXPECT_TRUE(Do(PutOf("k1", 998)).ok());
  EXPECT_TRUE(Do(QuotaCommand({false, "k"}, 0, 10)).ok());
  EXPECT_FALSE(Do(PutOf("k2", 0)).ok());
  EXPECT_TRUE(Do(PutOf("k1", 1098)).ok());
  EXPECT_FALSE(Do(PutOf("k1", 1099)).ok());
  EXPECT_TRUE(Do(PutOf("k1", 500)).ok());
  EXPECT_EQ(OnlyQuota().bytes(), 502);
}

TEST_F(QuotaTest, OlderKeysAreCountedInStepsWhileTheyChange) {
  for (int i = 0; i < 9000; ++i) Append(PutOf("k" + std::to_string(10'000 + i), 1));
  std::size_t steps = 0;
  do {
    Append(QuotaCommand({false, "k"}, 0, 0));
    Append(PutOf("k10000", ++steps));
    Append(PutOf("k18999", steps));
    EXPECT_TRUE(Do(PutOf("k2" + std::to_string(steps), 5)).ok());
    OpenStore({});
  } while (OnlyQuota().is_counting());
  EXPECT_EQ(steps, 3U);
  EXPECT_EQ(OnlyQuota().keys(), 9003);
  EXPECT_EQ(QuotaMiscount(*store_->View()), "");
}

TEST_F(QuotaTest, ALeaseCountsForItsUserUntilItEnds) {
  const auto grant = [this](const std::string& user, std::int64_t id) {
    stelepb::Command command;
    command.mutable_caller()->set_user(user);
    command.mutable_lease_grant()->set_id(id);
    return Do(command);
  };
  EXPECT_TRUE(Do(QuotaCommand({true, "ci"}, 1, 0)).ok());
  EXPECT_TRUE(grant("ci", -1).ok());
  OpenStore({});
  EXPECT_TRUE(absl::IsResourceExhausted(grant("ci", 2)));
  EXPECT_TRUE(grant("other", 2).ok());
  stelepb::Command revoke;
  revoke.mutable_lease_revoke()->set_id(-1);
  EXPECT_TRUE(Do(revoke).ok());
  EXPECT_TRUE(grant("ci", 3).ok());
}

TEST_F(QuotaTest, CountsEqualAScanThroughCrashesAndLargeDeletes) {
  RandomCommands random(1);
  for (int step = 0; step < 1500; ++step) {
    for (std::uint64_t i = random.Below(8); i > 0; --i) {
      Append(
          random.Next(2, store_->View()->compact_revision(), store_->View()->current_revision()));
    }
    stelepb::Command quota = QuotaCommand({false, random.Key().substr(0, random.Below(3))},
                                          random.LeaseId(), 20 * random.LeaseId());
    quota.mutable_setting()->set_remove(random.OneIn(2));
    ASSERT_TRUE(Do(quota).ok());
    ASSERT_EQ(QuotaMiscount(*store_->View()), "") << step;
    ASSERT_TRUE(!random.OneIn(5) || engine_->engine().Flush().ok());
    if (!random.OneIn(3)) continue;
    store_.reset();
    engine_->CrashAnywhere(random.Below(1'000'000));
    OpenStore({.spill_bytes = random.Below(2000)});
    ASSERT_EQ(QuotaMiscount(*store_->View()), "") << step;
  }
  Do(PutOf("z", 1)).IgnoreError();
  const StateDigest digest = store_->View()->digest();
  store_.reset();
  engine_ = MakeTestEngine(EngineKind::kMem);
  OpenStore({});
  CatchUp().IgnoreError();
  EXPECT_TRUE(store_->View()->digest() == digest) << "a member without crashes and spills";
}

}  // namespace
}  // namespace stele::storage
