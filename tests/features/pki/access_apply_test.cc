// The entry that removes a user or a member also revokes its certificates.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "src/base/pki/authorities.h"
#include "src/base/pki/setting_names.h"
#include "src/raft/conf_change.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/tables/setting_table.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// Members 1 to 3 of a cluster with its own CAs. Member 3 has the pki/root "third".
class AccessApplyTest : public testing::Test {
 protected:
  void Start(ApplyRule rule) {
    store_ = StateMachine::Open(&engine_, {}).value();
    std::vector<stelepb::MemberRecord> members;
    for (const std::uint64_t id : {1U, 2U, 3U}) members.push_back(Member(id, id));
    ASSERT_TRUE(store_->Bootstrap(members).ok());
    rule_ = rule;
    stelepb::Authorities authorities;
    authorities.mutable_current()->set_client_certificate("first");
    Set(pki::kAuthoritiesSetting, authorities);
    stelepb::AuthoritiesConfirmation confirmation;
    confirmation.set_root_certificate_id("third");
    Set("pki/members/3", confirmation);
  }

  static stelepb::MemberRecord Member(std::uint64_t id, std::uint64_t host) {
    stelepb::MemberRecord member;
    member.set_id(id);
    member.set_name(absl::StrCat("m", host));
    member.add_peer_urls(absl::StrCat("https://m", host, ":2380"));
    return member;
  }

  // The entries wait for the next call of Registry, so that one pass applies them all.
  void Add(raft::EntryType type, std::string data) {
    const raft::Index index{store_->applied_index().value + entries_.size() + 1};
    entries_.push_back({{index, raft::Term{1}}, type, raft::Payload(std::move(data))});
  }
  void Add(stelepb::Command command) {
    command.set_apply_rule(static_cast<std::uint32_t>(rule_));
    Add(raft::EntryType::kNormal, command.SerializeAsString());
  }
  void Set(const std::string& name, const google::protobuf::MessageLite& value) {
    stelepb::Command command;
    command.mutable_setting()->set_name(name);
    command.mutable_setting()->set_value(value.SerializeAsString());
    Add(command);
  }
  void Issue(const std::string& user, const std::string& id) {
    stelepb::ClientRecord record;
    record.set_user(user);
    Set(pki::kClientsPrefix + id, record);
  }
  void AddUser(const std::string& name) {
    stelepb::Command command;
    command.mutable_auth()->mutable_user_add()->set_name(name);
    Add(command);
  }
  void DeleteUser(const std::string& name) {
    stelepb::Command command;
    command.mutable_auth()->mutable_user_delete()->set_name(name);
    Add(command);
  }
  void Configure(const raft::ConfState& conf, const stelepb::Command& change = {}) {
    Add(raft::EntryType::kConfChange, raft::EncodeConfState(conf, change.SerializeAsString()));
  }

  pki::Registry Registry() {
    ApplyOutput output;
    EXPECT_TRUE(store_->Apply(std::exchange(entries_, {}), &output).ok());
    return pki::Registry::Of(store_->View()->Settings("pki/"));
  }

  MemEngine engine_;
  std::unique_ptr<StateMachine> store_;
  ApplyRule rule_ = ApplyRule::kFirst;
  std::vector<raft::Entry> entries_;
};

TEST_F(AccessApplyTest, ADeletedUserLosesItsCertificatesAndNobodyElse) {
  Start(ApplyRule::kSafeDefaults);
  for (const char* user : {"alice", "bob", "by-password", "root"}) AddUser(user);
  Issue("alice", "a");
  Issue("bob", "b");
  Issue("root", "r");
  for (const char* user : {"alice", "by-password", "root"}) DeleteUser(user);
  const pki::Registry registry = Registry();
  EXPECT_THAT(registry.revoked.ids, ElementsAre("a"));
  EXPECT_THAT(registry.revoked.generations, ElementsAre(testing::Pair("alice", 1)));
  EXPECT_FALSE(registry.clients.contains("pki/clients/a"));
}

TEST_F(AccessApplyTest, AnEarlierRuleRevokesNothingAndANewUserInheritsNothing) {
  Start(ApplyRule::kPackedTxns);
  AddUser("alice");
  Issue("alice", "a");
  DeleteUser("alice");
  Configure({{{1}, {2}}, {}, {}, {}, false});
  EXPECT_THAT(Registry().revocations, IsEmpty());
  store_.reset();
  store_ = StateMachine::Open(&engine_, {}).value();
  rule_ = ApplyRule::kSafeDefaults;
  AddUser("finalizes");
  AddUser("alice");
  EXPECT_THAT(Registry().revoked.ids, ElementsAre("a"));
}

TEST_F(AccessApplyTest, ARemovedMemberIsReportedUntilItsCaIsDropped) {
  Start(ApplyRule::kSafeDefaults);
  Configure({{{1}, {2}}, {}, {}, {}, false});
  pki::Registry registry = Registry();
  EXPECT_THAT(registry.revoked.ids, ElementsAre("third"));
  EXPECT_THAT(pki::RemovedKeyHolders(registry), ElementsAre("m3"));
  registry.authorities.mutable_current()->set_client_certificate("next");
  EXPECT_THAT(pki::RemovedKeyHolders(registry), IsEmpty());
}

TEST_F(AccessApplyTest, ARepairedMemberKeepsItsCertificate) {
  Start(ApplyRule::kSafeDefaults);
  stelepb::Command change;
  *change.mutable_member_replace()->mutable_new_member() = Member(4, 3);
  Configure({{{1}, {2}}, {}, {{4}}, {}, false}, change);
  EXPECT_THAT(Registry().revocations, IsEmpty());
}

TEST_F(AccessApplyTest, AFullTableOfSettingsStopsNoRevocation) {
  Start(ApplyRule::kSafeDefaults);
  AddUser("alice");
  Issue("alice", "a");
  for (std::size_t i = 0; i < kSettingsMax; ++i) Set(absl::StrCat("x", i), stelepb::Invite());
  DeleteUser("alice");
  Configure({{{1}, {2}}, {}, {}, {}, false});
  EXPECT_THAT(Registry().revoked.ids, ElementsAre("a", "third"));
}

}  // namespace
}  // namespace stele::storage
