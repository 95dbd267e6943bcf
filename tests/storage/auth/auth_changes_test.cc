#include "src/storage/auth/auth_changes.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace stele::storage {
namespace {

class AuthChangesTest : public ::testing::Test {
 protected:
  AuthChangesTest() {
    user_.set_password("hash");
    user_.add_roles("app");
    role_.add_keypermission()->set_key("a");
    users_["alice"] = std::make_shared<authpb::User>(user_);
    roles_["app"] = std::make_shared<authpb::Role>(role_);
    before_ = std::make_unique<AuthState>(true, 10, users_, roles_);
  }

  // The most changes that the differences explain.
  std::uint64_t Explained() const {
    std::uint64_t changes = 0;
    while (UnseenChanges(*before_, AuthState(true, 11 + changes, users_, roles_)) == 0) ++changes;
    return changes;
  }

  authpb::User user_;
  authpb::Role role_;
  AuthState::Users users_;
  AuthState::Roles roles_;
  std::unique_ptr<AuthState> before_;
};

TEST_F(AuthChangesTest, EqualUsersExplainNothing) { EXPECT_EQ(Explained(), 0U); }

TEST_F(AuthChangesTest, ANewHashIsSeen) {
  user_.set_password("other");
  users_["alice"] = std::make_shared<authpb::User>(user_);
  EXPECT_EQ(Explained(), 1U);
}

TEST_F(AuthChangesTest, ANewUserCountsWithItsRoles) {
  users_["bob"] = std::make_shared<authpb::User>(user_);
  EXPECT_EQ(Explained(), 2U);
}

TEST_F(AuthChangesTest, AnotherKindOfAccessToARangeIsOneChange) {
  role_.mutable_keypermission(0)->set_permtype(authpb::Permission::READWRITE);
  roles_["app"] = std::make_shared<authpb::Role>(role_);
  EXPECT_EQ(Explained(), 1U);
}

TEST_F(AuthChangesTest, ADeletedRoleIsOneChangeForAllItsUsers) {
  user_.clear_roles();
  users_["alice"] = std::make_shared<authpb::User>(user_);
  EXPECT_EQ(Explained(), 1U);
  roles_.clear();
  EXPECT_EQ(Explained(), 1U);
}

TEST(UsersMaybeReplacedTest, NeedsADifferenceAndRoomInTheRevision) {
  struct User {
    std::string hash;
    std::vector<std::string> roles;
  };
  struct Case {
    const char* name;
    User before;
    User after;
    std::uint64_t changes;
    bool is_replaced;
    bool has_hashes = true;
    std::uint64_t earlier_unseen = 0;
  };
  const std::vector<Case> cases = {
      {"a new password", {"x", {"a"}}, {"y", {"a"}}, 1, false},
      {"two new passwords", {"x", {"a"}}, {"y", {"a"}}, 2, false},
      {"deleted, added and granted", {"x", {"a"}}, {"y", {"a"}}, 3, true},
      {"the hash stays", {"x", {"a"}}, {"x", {"b"}}, 9, false},
      {"the hash is unknown", {"x", {"a"}}, {"x", {"b"}}, 3, true, false},
      {"a role for another", {"", {"a"}}, {"", {"b"}}, 2, false},
      {"replaced without a password", {"", {"a"}}, {"", {"b"}}, 3, true},
      {"replaced, and not yet granted", {"", {"a"}}, {"", {}}, 2, true},
      {"a replacement is the shorter way", {"x", {"a", "b", "c"}}, {"y", {}}, 2, true},
      {"nothing differs", {"", {"a"}}, {"", {"a"}}, 9, false},
      {"a new password arrives late", {"x", {"a"}}, {"y", {"a"}}, 0, false, true, 1},
      {"a new user's hash arrives late", {"x", {"a"}}, {"y", {"a"}}, 0, true, true, 3},
  };
  AuthState::Roles roles;
  for (const char* name : {"a", "b", "c"}) roles[name] = std::make_shared<authpb::Role>();
  const auto state = [&roles](const User& user, std::uint64_t revision) {
    auto record = std::make_shared<authpb::User>();
    record->set_password(user.hash);
    record->mutable_roles()->Assign(user.roles.begin(), user.roles.end());
    return AuthState(true, revision, {{"alice", record}}, roles);
  };
  for (const Case& each : cases) {
    const std::vector<std::string> names =
        UsersMaybeReplaced(state(each.before, 10), state(each.after, 10 + each.changes),
                           each.has_hashes, each.earlier_unseen);
    EXPECT_EQ(names.size(), each.is_replaced ? 1U : 0U) << each.name;
  }
}

}  // namespace
}  // namespace stele::storage
