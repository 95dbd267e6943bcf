#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/tables/setting_table.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

class SettingTest : public ::testing::Test {
 protected:
  SettingTest() { Reopen(); }

  void Reopen() {
    store_.reset();
    store_ = *StateMachine::Open(&engine_, {});
  }

  absl::Status Change(const std::string& name, const std::string& value, int if_version = -1) {
    stelepb::Command command;
    command.set_request_id(1);
    stelepb::SettingChange& change = *command.mutable_setting();
    change.set_name(name);
    change.set_value(value);
    change.set_remove(value.empty());
    change.set_check_version(if_version >= 0);
    change.set_if_version(if_version >= 0 ? static_cast<std::uint64_t>(if_version) : 0);
    ApplyOutput output;
    const raft::EntryId id{store_->applied_index().Next(), raft::Term{1}};
    const raft::Entry entry{id, raft::EntryType::kNormal,
                            raft::Payload(command.SerializeAsString())};
    EXPECT_TRUE(store_->Apply({entry}, &output).ok());
    EXPECT_EQ(output.settings_changed, output.results.at(0).status.ok());
    return output.results.at(0).status;
  }

  std::string Listed(const std::string& prefix) const {
    std::string text;
    for (const stelepb::Setting& setting : store_->View()->Settings(prefix)) {
      text +=
          setting.name() + "=" + setting.value() + "@" + std::to_string(setting.version()) + " ";
    }
    return text;
  }

  int Format() { return (**engine_.Snapshot()->Get(Family::kMeta, kStateKey))[0]; }

  MemEngine engine_;
  std::unique_ptr<StateMachine> store_;
};

TEST_F(SettingTest, SettingsAreListedByPrefixAndLeaveTheRevisionAlone) {
  EXPECT_TRUE(Change("quota/b", "2").ok());
  EXPECT_TRUE(Change("quota/a", "1").ok());
  EXPECT_TRUE(Change("r", "3").ok());
  EXPECT_EQ(Listed("quota/"), "quota/a=1@2 quota/b=2@1 ");
  EXPECT_TRUE(Change("quota/b", "").ok());
  EXPECT_EQ(Listed(""), "quota/a=1@2 r=3@3 ");
  EXPECT_EQ(store_->View()->current_revision(), 1);
}

TEST_F(SettingTest, AGuardedChangeNeedsTheCurrentVersionAlsoAfterARestart) {
  EXPECT_TRUE(Change("a", "1", 0).ok());
  Reopen();
  EXPECT_EQ(Change("a", "2", 0), SettingChangedError());
  EXPECT_TRUE(Change("a", "", 1).ok());
  EXPECT_EQ(Change("a", "", 1), SettingChangedError()) << "a token is used once";
}

TEST_F(SettingTest, OversizedSettingsAreRefused) {
  EXPECT_TRUE(absl::IsInvalidArgument(Change("", "1")));
  EXPECT_TRUE(absl::IsInvalidArgument(Change("a", std::string(kSettingValueBytesMax + 1, 'x'))));
  EXPECT_EQ(Listed(""), "");
}

TEST_F(SettingTest, TheFirstSettingRaisesTheFormatForGood) {
  EXPECT_FALSE(Change("", "1").ok());
  EXPECT_EQ(Format(), 2);
  EXPECT_TRUE(Change("a", "1").ok());
  EXPECT_EQ(Format(), 4);
  Reopen();
  EXPECT_TRUE(Change("a", "").ok());
  EXPECT_EQ(Format(), 4);
}

}  // namespace
}  // namespace stele::storage
