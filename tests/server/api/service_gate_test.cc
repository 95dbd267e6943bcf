#include "src/server/api/service_gate.h"

#include <gtest/gtest.h>

#include "proto/rpc.pb.h"
#include "src/server/api/leader_bound_streams.h"

namespace stele::server {
namespace {

using absl::Seconds;

Outage OutageAt(const ServiceSigns& signs, Outage before = Outage::kNone,
                absl::Duration election_timeout = Seconds(1)) {
  return DecideService({.outage = before}, signs, election_timeout).outage;
}

ServiceSigns LeaderlessFor(absl::Duration time) {
  return {.no_leader = time, .unconfirmed = time, .log_lag = time, .store_lag = time};
}

TEST(ServiceStateTest, EachLastingCauseIsAnOutage) {
  EXPECT_EQ(OutageAt({.wal_job = Seconds(9)}), Outage::kWal);
  EXPECT_EQ(OutageAt({.apply_blocked = Seconds(5)}), Outage::kApply);
  EXPECT_EQ(OutageAt(LeaderlessFor(Seconds(5))), Outage::kNoLeader);
  EXPECT_EQ(OutageAt({.log_lag = Seconds(5)}), Outage::kBehind);
  EXPECT_EQ(OutageAt({.store_lag = Seconds(10)}), Outage::kBehind);
  EXPECT_EQ(DecideService({}, {.no_source = Seconds(5)}, Seconds(1)),
            (ServiceState{Outage::kNoSource, Outage::kNoSource, true}));
}

TEST(ServiceStateTest, AnElectionASlowSyncAndALargeDeleteAreNone) {
  EXPECT_EQ(OutageAt(LeaderlessFor(Seconds(4)), Outage::kNone, Seconds(0.1)), Outage::kNone);
  EXPECT_EQ(OutageAt(LeaderlessFor(Seconds(20)), Outage::kNone, Seconds(5)), Outage::kNone);
  EXPECT_EQ(DecideService({}, {.wal_job = Seconds(8), .store_lag = Seconds(9)}, Seconds(1)),
            ServiceState());
}

TEST(ServiceStateTest, AMemberRefusesOnlyWhatAnotherCouldServe) {
  EXPECT_TRUE(IsFallingBehind({.store_lag = Seconds(2)}, Seconds(1)));
  EXPECT_EQ(DecideService({}, {.store_lag = Seconds(60), .others_are_behind = true}, Seconds(1)),
            ServiceState{.not_ready = Outage::kBehind});
  EXPECT_EQ(OutageAt({.wal_job = Seconds(60), .is_alone = true}), Outage::kNone);
  EXPECT_EQ(OutageAt({.unconfirmed = Seconds(5), .others_are_behind = true}), Outage::kNoLeader);
}

TEST(ServiceStateTest, ALagThatAllMembersSharedIsNoOutageWhenTheFirstCatchesUp) {
  EXPECT_EQ(
      DecideService({}, {.store_lag = Seconds(60), .another_is_current = Seconds(9)}, Seconds(1)),
      ServiceState{.not_ready = Outage::kBehind});
  EXPECT_EQ(OutageAt({.store_lag = Seconds(60), .another_is_current = Seconds(10)}),
            Outage::kBehind);
  EXPECT_EQ(OutageAt({.log_lag = Seconds(5), .another_is_current = Seconds(1)}), Outage::kBehind);
  EXPECT_EQ(OutageAt({.apply_blocked = Seconds(5), .another_is_current = Seconds(1)}),
            Outage::kApply);
}

TEST(ServiceStateTest, AShortDiskServesWithoutCountingAndAFullOneRefuses) {
  EXPECT_EQ(DecideService({}, {.disk_is_short = true}, Seconds(1)),
            ServiceState{.not_ready = Outage::kNoSpace});
  EXPECT_EQ(OutageAt({.disk_is_short = true, .disk_is_full = true}), Outage::kNoSpace);
}

TEST(ServiceStateTest, ProbesAndStreamsFailBeforeRequestsDo) {
  EXPECT_EQ(DecideService({}, LeaderlessFor(Seconds(3)), Seconds(1)),
            ServiceState{.ends_leader_streams = true});
  EXPECT_EQ(DecideService({}, {.apply_blocked = Seconds(2)}, Seconds(1)),
            ServiceState{.not_ready = Outage::kApply});
}

TEST(ServiceStateTest, RenewalsEndOnlyWithoutALeaderOrASource) {
  const auto ends = [](const ServiceSigns& signs) {
    return EndsRenewals(DecideService({}, signs, Seconds(1)));
  };
  EXPECT_TRUE(ends(LeaderlessFor(Seconds(3))));
  EXPECT_TRUE(ends(LeaderlessFor(Seconds(5))));
  EXPECT_TRUE(ends({.no_source = Seconds(5)}));
  EXPECT_FALSE(ends({.wal_job = Seconds(20), .no_leader = Seconds(10)}));
  EXPECT_FALSE(ends({.apply_blocked = Seconds(5)}));
  EXPECT_FALSE(ends({.log_lag = Seconds(5)}));
  EXPECT_FALSE(ends({.disk_is_short = true, .disk_is_full = true}));
}

TEST(ServiceStateTest, ADiskIsNamedBeforeTheLeaderThatItHasCost) {
  ServiceSigns signs = LeaderlessFor(Seconds(5));
  signs.apply_blocked = Seconds(5);
  EXPECT_EQ(OutageAt(signs), Outage::kApply);
  signs.wal_job = Seconds(5);
  EXPECT_EQ(OutageAt(signs), Outage::kWal);
}

TEST(ServiceStateTest, AMemberReturnsWhenItHasCaughtUp) {
  EXPECT_EQ(OutageAt({.store_lag = Seconds(3)}, Outage::kApply), Outage::kBehind);
  EXPECT_EQ(OutageAt({.store_lag = Seconds(1)}, Outage::kBehind), Outage::kNone);
}

TEST(ServiceGateTest, RefusesWhatNeedsTheClusterOrTheDisk) {
  const auto serves = [](const google::protobuf::Message& request, Outage outage) {
    return CheckInService(request, {.outage = outage}).ok();
  };
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_range()->set_serializable(true);
  EXPECT_TRUE(serves(txn, Outage::kWal));
  txn.add_failure()->mutable_request_put();
  EXPECT_FALSE(serves(txn, Outage::kWal));
  EXPECT_FALSE(serves(etcdserverpb::RangeRequest(), Outage::kBehind));
  EXPECT_TRUE(serves(etcdserverpb::SnapshotRequest(), Outage::kNoLeader));
  EXPECT_FALSE(serves(etcdserverpb::SnapshotRequest(), Outage::kApply));
  EXPECT_TRUE(serves(etcdserverpb::AuthenticateRequest(), Outage::kNoSource));
  etcdserverpb::LeaseTimeToLiveRequest lease;
  EXPECT_TRUE(serves(lease, Outage::kWal));
  EXPECT_FALSE(serves(lease, Outage::kNoLeader));
  lease.set_keys(true);
  EXPECT_FALSE(serves(lease, Outage::kWal));
}

TEST(ServiceGateTest, RefusesOnlyTheHealthReadWhileNothingIsCommitted) {
  const ServiceState state = DecideService({}, {.no_commit = Seconds(9)}, Seconds(1));
  EXPECT_EQ(state, ServiceState{.writes = Writes::kStall});
  etcdserverpb::RangeRequest read;
  read.set_key("other");
  EXPECT_TRUE(CheckInService(read, state).ok());
  read.set_key("health");
  EXPECT_FALSE(CheckInService(read, state).ok());
  EXPECT_TRUE(CheckInService(read, DecideService(state, {}, Seconds(1))).ok());
}

TEST(ServiceGateTest, AdmitsAWatchThatHasNoOtherEndpoint) {
  WatchRedirects redirects;
  EXPECT_FALSE(redirects.Check("a:1", Seconds(10)).ok());
  EXPECT_FALSE(redirects.Check("a:1", Seconds(10.4)).ok());
  EXPECT_TRUE(redirects.Check("a:1", Seconds(10.6)).ok());
  EXPECT_FALSE(redirects.Check("b:1", Seconds(10.6)).ok());
  EXPECT_FALSE(redirects.Check("a:1", Seconds(12)).ok());
}

}  // namespace
}  // namespace stele::server
