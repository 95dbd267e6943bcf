#include "src/features/quota/user_turns.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "src/features/quota/token_bucket.h"

namespace stele::server {
namespace {

// A member that takes `base` for a write, after it has spent 20 µs on each write before it.
class TurnsModel {
 public:
  explicit TurnsModel(absl::Duration base) : base_(base) {}

  void Write(const std::string& user) {
    Start(turns_.Offer(
        user,
        [this, user, offered = now_] {
          busy_until_ = std::max(busy_until_, now_) + absl::Microseconds(20);
          running_.emplace(busy_until_ + base_, Running{user, offered, now_});
        },
        now_));
  }

  // Every user but "light" writes again as soon as a write has ended.
  void Run(absl::Duration duration, bool has_light_user) {
    slowest.clear();
    done.clear();
    absl::Duration light_at = now_;
    for (const absl::Duration end = now_ + duration; now_ < end;) {
      const auto ended = running_.extract(running_.begin());
      now_ = ended.key();
      const Running& write = ended.mapped();
      ++done[write.user];
      slowest[write.user] = std::max(slowest[write.user], now_ - write.offered);
      Start(turns_.End(write.user, now_ - write.started, now_));
      if (write.user != "light") Write(write.user);
      if (!has_light_user || now_ < light_at) continue;
      Write("light");
      light_at = now_ + std::max(base_, absl::Milliseconds(10));
    }
  }

  std::map<std::string, absl::Duration> slowest;
  std::map<std::string, int> done;

 private:
  struct Running {
    std::string user;
    absl::Duration offered;
    absl::Duration started;
  };

  static void Start(std::vector<UserTurns::Write> writes) {
    for (UserTurns::Write& write : writes) write();
  }

  const absl::Duration base_;
  UserTurns turns_;
  absl::Duration now_;
  absl::Duration busy_until_;
  std::multimap<absl::Duration, Running> running_;
};

TEST(UserTurnsTest, ALightUserPassesAFloodWhichHasTheMemberToItselfOtherwise) {
  TurnsModel member(absl::Microseconds(300));
  for (int i = 0; i < 1000; ++i) member.Write("flood");
  member.Run(absl::Milliseconds(200), /*has_light_user=*/true);
  member.Run(absl::Seconds(1), /*has_light_user=*/true);
  EXPECT_LT(member.slowest["light"], absl::Microseconds(1200));
  member.Run(absl::Seconds(2), /*has_light_user=*/false);
  EXPECT_GT(member.done["flood"], 95'000);
}

TEST(UserTurnsTest, OneWriteASecondCostsAFloodLittle) {
  TurnsModel member(absl::Microseconds(300));
  for (int i = 0; i < 1000; ++i) member.Write("flood");
  for (int second = 0; second < 3; ++second) {
    member.Write("light");
    member.Run(absl::Seconds(1), /*has_light_user=*/false);
    EXPECT_GT(member.done["flood"], 44'000);
  }
}

TEST(UserTurnsTest, DistantMembersStillGetManyWritesAtOnce) {
  TurnsModel member(absl::Milliseconds(50));
  for (int i = 0; i < 250; ++i) member.Write("flood");
  member.Run(absl::Seconds(3), /*has_light_user=*/true);
  member.Run(absl::Seconds(1), /*has_light_user=*/true);
  EXPECT_GT(member.done["flood"], 4500);
}

TEST(UserTurnsTest, TwoFloodsGetEqualPartsWhateverTheirSizes) {
  TurnsModel member(absl::Microseconds(300));
  for (int i = 0; i < 2200; ++i) member.Write(i < 200 ? "small" : "large");
  member.Run(absl::Milliseconds(200), /*has_light_user=*/false);
  member.Run(absl::Seconds(1), /*has_light_user=*/false);
  EXPECT_NEAR(member.done["small"], 25'000, 1000);
  EXPECT_NEAR(member.done["large"], 25'000, 1000);
}

TEST(TokenBucketTest, AllowsTheBurstOfASecondAndOneLargerRequest) {
  TokenBucket bucket;
  bucket.set_rate(10);
  int passed = 0;
  for (; bucket.Wait(absl::ZeroDuration()) == absl::ZeroDuration(); ++passed) bucket.Take(1, {});
  EXPECT_EQ(passed, 11);
  bucket.Take(50, absl::Hours(1));
  EXPECT_EQ(bucket.Wait(absl::Hours(1)), absl::Seconds(4));
}

}  // namespace
}  // namespace stele::server
