#include "src/storage/auth/auth_changes.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>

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
    while (!HasUnseenChanges(*before_, AuthState(true, 11 + changes, users_, roles_))) ++changes;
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

}  // namespace
}  // namespace stele::storage
