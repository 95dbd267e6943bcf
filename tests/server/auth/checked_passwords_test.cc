#include "src/server/auth/checked_passwords.h"

#include <gtest/gtest.h>

#include <ctime>
#include <string>

#include "src/server/auth/password.h"

namespace stele::server {
namespace {

constexpr absl::Duration kNow = absl::Hours(1);
constexpr int kCost = 12;  // a comparison takes longer than a thousand digests

TEST(CheckedPasswordsTest, OnesThatWereRightAMomentAgoCostNothing) {
  const std::string hash = HashPassword("secret", kCost).value();
  CheckedPasswords passwords;
  const std::clock_t began = std::clock();
  EXPECT_TRUE(passwords.Matches("secret", hash, kCost, kNow));
  const std::clock_t compared = std::clock();
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(passwords.Matches("secret", hash, kCost, kNow));
  EXPECT_LT(std::clock() - compared, compared - began);
}

TEST(CheckedPasswordsTest, OnlyThisPasswordWithThisHashIsKnown) {
  const std::string hash = HashPassword("secret", kBcryptCostMin).value();
  const std::string changed = HashPassword("other", kBcryptCostMin).value();
  CheckedPasswords passwords;
  EXPECT_TRUE(passwords.Matches("secret", hash, kBcryptCostMin, kNow));
  EXPECT_FALSE(passwords.Matches("Secret", hash, kBcryptCostMin, kNow));
  EXPECT_FALSE(passwords.Matches("secret", changed, kBcryptCostMin, kNow));
  EXPECT_FALSE(passwords.Matches("secret", "", kBcryptCostMin, kNow)) << "the user is gone";
  EXPECT_TRUE(passwords.Matches("secret", hash, kBcryptCostMin, kNow + absl::Minutes(1)));
}

}  // namespace
}  // namespace stele::server
