// Users and roles as apply sees them: answers, revisions, what a restart finds, and the digest.
#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "src/storage/auth/auth_errors.h"
#include "src/storage/auth/request_needs.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

class AuthApplyTest : public ::testing::Test {
 protected:
  AuthApplyTest() { Open(); }

  void Open() {
    store_.reset();
    auto opened = StateMachine::Open(&engine_, {});
    ASSERT_TRUE(opened.ok()) << opened.status();
    store_ = *std::move(opened);
  }

  absl::Status Apply(const stelepb::AuthChange& change, const std::string& user = "",
                     std::uint64_t revision = 0) {
    stelepb::Command command;
    command.set_request_id(1);
    *command.mutable_auth() = change;
    if (!user.empty()) {
      command.mutable_caller()->set_user(user);
      command.mutable_caller()->set_auth_revision(revision);
    }
    output_ = {};
    const raft::EntryId id{store_->applied_index().Next(), raft::Term{3}};
    EXPECT_TRUE(
        store_
            ->Apply({{id, raft::EntryType::kNormal, raft::Payload(command.SerializeAsString())}},
                    &output_)
            .ok());
    return output_.results.at(0).status;
  }

  absl::Status AddUser(const std::string& name) {
    stelepb::AuthChange change;
    change.mutable_user_add()->set_name(name);
    change.mutable_user_add()->set_password("hash");
    return Apply(change);
  }
  absl::Status AddRole(const std::string& name) {
    stelepb::AuthChange change;
    change.mutable_role_add()->set_name(name);
    return Apply(change);
  }
  absl::Status GrantRole(const std::string& user, const std::string& role) {
    stelepb::AuthChange change;
    change.mutable_user_grant_role()->set_user(user);
    change.mutable_user_grant_role()->set_role(role);
    return Apply(change);
  }
  absl::Status RevokeRole(const std::string& user, const std::string& role) {
    stelepb::AuthChange change;
    change.mutable_user_revoke_role()->set_name(user);
    change.mutable_user_revoke_role()->set_role(role);
    return Apply(change);
  }
  absl::Status Grant(const std::string& role, const std::string& key, const std::string& end,
                     authpb::Permission::Type type = authpb::Permission::READ) {
    stelepb::AuthChange change;
    change.mutable_role_grant_permission()->set_name(role);
    authpb::Permission* perm = change.mutable_role_grant_permission()->mutable_perm();
    perm->set_key(key);
    perm->set_range_end(end);
    perm->set_permtype(type);
    return Apply(change);
  }
  absl::Status Enable() {
    stelepb::AuthChange change;
    change.mutable_enable();
    return Apply(change);
  }

  std::shared_ptr<const ReadView> View() const { return store_->View(); }
  std::uint64_t Revision() const { return View()->auth().revision(); }

  MemEngine engine_;
  std::unique_ptr<StateMachine> store_;
  ApplyOutput output_;
};

TEST_F(AuthApplyTest, BeginsAtRevisionOneAndEveryChangeAddsOne) {
  EXPECT_EQ(Revision(), 1U);
  EXPECT_FALSE(View()->auth().enabled());
  EXPECT_TRUE(AddUser("u").ok());
  EXPECT_EQ(Revision(), 2U);
  EXPECT_TRUE(output_.auth_changed);
  EXPECT_TRUE(AddRole("r").ok());
  EXPECT_TRUE(GrantRole("u", "r").ok());
  EXPECT_EQ(Revision(), 4U);
  EXPECT_TRUE(GrantRole("u", "r").ok());  // it has it
  EXPECT_EQ(Revision(), 4U);
  EXPECT_FALSE(output_.auth_changed);
}

TEST_F(AuthApplyTest, RefusesAsEtcdDoes) {
  EXPECT_EQ(AddUser(""), UserEmptyError());
  EXPECT_TRUE(AddUser("u").ok());
  EXPECT_EQ(AddUser("u"), UserExistsError());
  EXPECT_EQ(AddRole(""), RoleEmptyError());
  EXPECT_TRUE(AddRole("r").ok());
  EXPECT_EQ(AddRole("r"), RoleExistsError());
  EXPECT_EQ(GrantRole("x", "r"), UserNotFoundError());
  EXPECT_EQ(GrantRole("u", "x"), RoleNotFoundError());
  EXPECT_EQ(RevokeRole("u", "r"), RoleNotGrantedError());
  EXPECT_EQ(RevokeRole("x", "r"), UserNotFoundError());
  EXPECT_EQ(Grant("x", "k", ""), RoleNotFoundError());
  EXPECT_EQ(Grant("r", "", ""), InvalidAuthMgmtError());
  EXPECT_EQ(Grant("r", "b", "a"), InvalidAuthMgmtError());
  EXPECT_EQ(Grant("r", "b", "b"), InvalidAuthMgmtError());
  EXPECT_TRUE(Grant("r", "b", std::string(1, '\0')).ok());
  stelepb::AuthChange change;
  change.mutable_role_grant_permission()->set_name("r");
  EXPECT_EQ(Apply(change), PermissionNotGivenError());
  change.mutable_role_revoke_permission()->set_role("r");
  change.mutable_role_revoke_permission()->set_key("zz");
  EXPECT_EQ(Apply(change), PermissionNotGrantedError());
  change.mutable_role_delete()->set_role("x");
  EXPECT_EQ(Apply(change), RoleNotFoundError());
  change.mutable_user_delete()->set_name("x");
  EXPECT_EQ(Apply(change), UserNotFoundError());
  change.mutable_password_change()->set_user("x");
  EXPECT_EQ(Apply(change), UserNotFoundError());
  change.mutable_token_grant()->set_user("u");
  EXPECT_EQ(Apply(change), AuthNotEnabledError());
}

// It may have thousands, and apply does this on every member.
TEST_F(AuthApplyTest, TheKeysOfALeaseAreReadOnceAndNotForRoot) {
  for (const char* user : {"root", "anna"}) {
    ASSERT_TRUE(AddUser(user).ok());
    ASSERT_TRUE(AddRole(user).ok());
    ASSERT_TRUE(GrantRole(user, user).ok());
  }
  ASSERT_TRUE(Grant("anna", "k", "", authpb::Permission::WRITE).ok());
  ASSERT_TRUE(Enable().ok());
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 128; ++i) {
    etcdserverpb::PutRequest* put = txn.add_success()->mutable_request_put();
    put->set_key("k");
    put->set_lease(7);
  }
  RequestNeeds needs;
  AddNeeds(txn, &needs);
  int reads = 0;
  std::string attached = "k";
  const auto check = [&](const std::string& user) {
    reads = 0;
    stelepb::Caller caller;
    caller.set_user(user);
    caller.set_auth_revision(Revision());
    return CheckNeeds(View()->auth(), caller, needs, [&](std::int64_t, std::string_view) {
      ++reads;
      return absl::StatusOr<KeyPage>(KeyPage{{attached}, std::nullopt});
    });
  };
  EXPECT_TRUE(check("anna").ok());
  EXPECT_EQ(reads, 1);
  EXPECT_TRUE(check("root").ok());
  EXPECT_EQ(reads, 0);
  attached = "of another";
  EXPECT_EQ(check("anna"), PermissionDeniedError());
}

TEST_F(AuthApplyTest, TheKeysOfALeaseCostOneReadForEachGrant) {
  for (const char* user : {"root", "anna"}) {
    ASSERT_TRUE(AddUser(user).ok());
    ASSERT_TRUE(AddRole(user).ok());
    ASSERT_TRUE(GrantRole(user, user).ok());
  }
  ASSERT_TRUE(Grant("anna", "a", "b", authpb::Permission::WRITE).ok());
  ASSERT_TRUE(Grant("anna", "m", "n", authpb::Permission::WRITE).ok());
  ASSERT_TRUE(Enable().ok());
  std::set<std::string, std::less<>> attached;
  for (int i = 0; i < 1000; ++i) attached.insert((i % 2 == 0 ? "a" : "m") + std::to_string(i));
  stelepb::Caller caller;
  caller.set_user("anna");
  caller.set_auth_revision(Revision());
  RequestNeeds needs;
  needs.written_leases = {7};
  int reads = 0;
  const auto one_key = [&](std::int64_t, std::string_view from) -> absl::StatusOr<KeyPage> {
    ++reads;
    KeyPage page;
    auto key = attached.lower_bound(from);
    if (key != attached.end()) page.keys.push_back(*key++);
    if (key != attached.end()) page.next = *key;
    return page;
  };
  EXPECT_TRUE(CheckNeeds(View()->auth(), caller, needs, one_key).ok());
  EXPECT_EQ(reads, 3);
  for (const char* denied : {"0", "b", "c", "n", "z"}) {
    attached.insert(denied);
    EXPECT_EQ(CheckNeeds(View()->auth(), caller, needs, one_key), PermissionDeniedError())
        << denied;
    attached.erase(denied);
  }
}

TEST_F(AuthApplyTest, PermissionsAreSortedAndReplaced) {
  EXPECT_TRUE(AddRole("r").ok());
  EXPECT_TRUE(Grant("r", "m", "n").ok());
  EXPECT_TRUE(Grant("r", "a", "").ok());
  EXPECT_TRUE(Grant("r", "m", "n", authpb::Permission::WRITE).ok());
  const std::shared_ptr<const ReadView> view = View();
  const authpb::Role* role = view->auth().FindRole("r");
  ASSERT_NE(role, nullptr);
  ASSERT_EQ(role->keypermission_size(), 2);
  EXPECT_EQ(role->keypermission(0).key(), "a");
  EXPECT_EQ(role->keypermission(1).permtype(), authpb::Permission::WRITE);
}

TEST_F(AuthApplyTest, ARestartFindsWhatWasThere) {
  EXPECT_TRUE(AddUser("root").ok());
  EXPECT_TRUE(GrantRole("root", "root").ok());
  EXPECT_TRUE(AddUser("u").ok());
  EXPECT_TRUE(AddRole("r").ok());
  EXPECT_TRUE(Grant("r", "a", "c").ok());
  EXPECT_TRUE(GrantRole("u", "r").ok());
  EXPECT_TRUE(Enable().ok());
  const std::uint64_t revision = Revision();
  Open();
  const std::shared_ptr<const ReadView> view = View();
  EXPECT_TRUE(view->auth().enabled());
  EXPECT_EQ(view->auth().revision(), revision);
  EXPECT_EQ(view->auth().users().size(), 2U);
  EXPECT_EQ(view->auth().FindUser("u")->password(), "hash");
  stelepb::Caller caller;
  caller.set_user("u");
  caller.set_auth_revision(revision);
  const KeyNeed allowed[] = {{KeyAccess::kRead, "a", "c"}};
  const KeyNeed forbidden[] = {{KeyAccess::kRead, "a", "c"}, {KeyAccess::kWrite, "b", ""}};
  EXPECT_TRUE(view->auth().CheckKeys(caller, allowed).ok());
  EXPECT_EQ(view->auth().CheckKeys(caller, forbidden), PermissionDeniedError());
}

TEST_F(AuthApplyTest, ADeletedRoleLeavesItsUsers) {
  EXPECT_TRUE(AddUser("u").ok());
  EXPECT_TRUE(AddRole("r").ok());
  EXPECT_TRUE(GrantRole("u", "r").ok());
  stelepb::AuthChange change;
  change.mutable_role_delete()->set_role("r");
  EXPECT_TRUE(Apply(change).ok());
  EXPECT_EQ(View()->auth().FindUser("u")->roles_size(), 0);
  Open();
  EXPECT_EQ(View()->auth().FindUser("u")->roles_size(), 0);
  EXPECT_EQ(View()->auth().FindRole("r"), nullptr);
}

TEST_F(AuthApplyTest, AUserWithoutAPasswordNeverGetsOne) {
  stelepb::AuthChange change;
  change.mutable_user_add()->set_name("n");
  change.mutable_user_add()->mutable_options()->set_no_password(true);
  EXPECT_TRUE(Apply(change).ok());
  change.mutable_password_change()->set_user("n");
  change.mutable_password_change()->set_password_hash("hash");
  EXPECT_TRUE(Apply(change).ok());
  EXPECT_EQ(View()->auth().FindUser("n")->password(), "");
}

TEST_F(AuthApplyTest, WhileItCountsOnlyRootChangesUsers) {
  EXPECT_TRUE(AddUser("root").ok());
  EXPECT_TRUE(AddUser("u").ok());
  EXPECT_EQ(Enable(), RootRoleNotExistError());
  EXPECT_TRUE(GrantRole("root", "root").ok());
  EXPECT_TRUE(Enable().ok());
  const std::uint64_t revision = Revision();
  EXPECT_EQ(AddUser("v"), UserEmptyError());
  stelepb::AuthChange change;
  change.mutable_user_add()->set_name("v");
  EXPECT_EQ(Apply(change, "u", revision), PermissionDeniedError());
  EXPECT_EQ(Revision(), revision);
  EXPECT_TRUE(Apply(change, "root", revision).ok());
}

TEST_F(AuthApplyTest, ATokenIsGrantedOnlyIfNothingChangedSince) {
  EXPECT_TRUE(AddUser("root").ok());
  EXPECT_TRUE(GrantRole("root", "root").ok());
  EXPECT_TRUE(Enable().ok());
  stelepb::Command command;
  command.set_request_id(1);
  command.mutable_caller()->set_server(true);
  stelepb::AuthChange change;
  change.mutable_token_grant()->set_user("root");
  change.mutable_token_grant()->set_token_hash("h");
  change.mutable_token_grant()->set_checked_revision(Revision() - 1);
  EXPECT_EQ(Apply(change, "root", Revision()), AuthOldRevisionError());
  EXPECT_TRUE(output_.token_changes.empty());
  change.mutable_token_grant()->set_checked_revision(Revision());
  EXPECT_TRUE(Apply(change, "root", Revision()).ok());
  ASSERT_EQ(output_.token_changes.size(), 1U);
  EXPECT_EQ(output_.token_changes[0].user, "root");
  EXPECT_EQ(output_.token_changes[0].index, store_->applied_index());
}

StateDigest DigestWith(const std::string& password) {
  MemEngine engine;
  auto store = *StateMachine::Open(&engine, {});
  stelepb::Command add;
  add.mutable_auth()->mutable_user_add()->set_name("u");
  add.mutable_auth()->mutable_user_add()->set_password(password);
  stelepb::Command check;
  check.mutable_state_check();
  ApplyOutput output;
  EXPECT_TRUE(store
                  ->Apply({{{raft::Index{1}, raft::Term{1}},
                            raft::EntryType::kNormal,
                            raft::Payload(add.SerializeAsString())},
                           {{raft::Index{2}, raft::Term{1}},
                            raft::EntryType::kNormal,
                            raft::Payload(check.SerializeAsString())}},
                          &output)
                  .ok());
  return output.state_checks.at(0).digest;
}

TEST(AuthDigest, CoversUsers) {
  EXPECT_EQ(DigestWith("a"), DigestWith("a"));
  EXPECT_FALSE(DigestWith("a") == DigestWith("b"));
}

TEST_F(AuthApplyTest, TheHashOfEverythingCoversUsers) {
  const std::uint32_t before = *View()->HashAll();
  EXPECT_TRUE(AddUser("u").ok());
  EXPECT_NE(*View()->HashAll(), before);
}

}  // namespace
}  // namespace stele::storage
