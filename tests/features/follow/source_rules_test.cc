#include "src/features/follow/source_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "src/features/backup/archive/source_time.h"
#include "src/features/follow/comparison.h"
#include "src/features/follow/source_leases.h"

namespace stele::server {
namespace {

TEST(SourceRulesTest, AFollowerChangesTheSourceOnlyForAClient) {
  etcdserverpb::TxnRequest write;
  write.add_failure()->mutable_request_put()->set_key("k");
  for (SourceCall call :
       {SourceCall{"/etcdserverpb.KV/Txn", write.SerializeAsString()},
        SourceCall{"/etcdserverpb.KV/Compact", ""}, SourceCall{"/etcdserverpb.Auth/AuthEnable", ""},
        RevokeCall(7, {}), RenewalCall(7, {})}) {
    EXPECT_FALSE(IsAllowedCall(call, Relation::kFollowing, false)) << call.path;
    call.is_for_client = true;
    EXPECT_TRUE(IsAllowedCall(call, Relation::kFollowing, false)) << call.path;
    EXPECT_FALSE(IsAllowedCall(call, Relation::kObserving, false)) << call.path;
    EXPECT_FALSE(IsAllowedCall(call, Relation::kReplacing, false)) << call.path;
  }
  EXPECT_TRUE(IsAllowedCall(BarrierCall(), Relation::kObserving, false));
  EXPECT_FALSE(IsAllowedCall({"/etcdserverpb.Auth/AuthStatus", ""}, Relation::kPromoting, false));
  EXPECT_FALSE(IsAllowedCall({"/etcdserverpb.Maintenance/Alarm", ""}, Relation::kFollowing, false));
}

TEST(SourceRulesTest, SnapshotsAverageTwoMegabytesASecond) {
  SnapshotBudget budget;
  int snapshots = 0;
  for (absl::Duration now; now < absl::Seconds(1000); now += budget.Delay(now), ++snapshots) {
    budget.Spend(100'000'000, now);
  }
  EXPECT_EQ(snapshots, 22);
}

TEST(SourceRulesTest, CatchingUpBySnapshotsEnds) {
  EXPECT_FALSE(CatchesUpBySnapshot(5000, 0, 0));
  EXPECT_FALSE(CatchesUpBySnapshot(10'000, 1'000'000'000, 0));
  EXPECT_TRUE(CatchesUpBySnapshot(100'000, 1'000'000'000, 0));
  EXPECT_TRUE(CatchesUpBySnapshot(40'000, 1'000'000'000, 100'000));
  EXPECT_FALSE(CatchesUpBySnapshot(30'000, 1'000'000'000, 40'000));
}

TEST(SourceRulesTest, TheMinorityIsBlamed) {
  const auto blame = [](const std::vector<bool>& are_equal) {
    MemberComparisons results;
    for (const bool is_equal : are_equal) results.emplace_back(MemberComparison{9, is_equal});
    return JudgeMembers({"A", "B", "C"}, results, /*by_hashes=*/true).difference;
  };
  EXPECT_EQ(blame({true, true, true}), "");
  EXPECT_THAT(blame({true, false, true}), ::testing::StartsWith("the hash of B"));
  EXPECT_THAT(blame({false, false, true}), ::testing::StartsWith("the data of C"));
  EXPECT_THAT(blame({false, true}), ::testing::HasSubstr("no majority"));
}

TEST(SourceRulesTest, ManyUnconfirmedSpansAreJoinedAndNotForgotten) {
  stelepb::FollowPlan plan;
  for (std::int64_t i = 1; i <= 100; ++i) {
    archive::OpenSpan(100 * i, i, /*compact_revision=*/0, &plan);
    plan.mutable_unconfirmed()->rbegin()->set_to_ms(100 * i + 50);
    plan.mutable_unconfirmed()->rbegin()->set_last_revision(i);
  }
  EXPECT_EQ(plan.unconfirmed_size(), 32);
  for (std::int64_t i = 1; i <= 100; ++i) {
    EXPECT_TRUE(std::ranges::any_of(plan.unconfirmed(), [i](const auto& span) {
      return !archive::CheckOutside(span, 100 * i + 25).ok();
    })) << i;
  }
}

}  // namespace
}  // namespace stele::server
