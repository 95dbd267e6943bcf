// A follower that was away for longer than the log reaches back, and a watcher that waited for it.
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/time/clock.h>
#include <gtest/gtest.h>

#include <iostream>

#include "tests/process/harness/experiment.h"

namespace stele::process {
namespace {

// etcd keeps 5000 entries behind its snapshot for slow followers; more than that must be missed.
constexpr int kMissedWrites = 6500;

TEST(SnapshotTest, AFollowerCatchesUpAndItsWatcherMissesNothing) {
  Experiment experiment({.flags = {"--snapshot-count", "100"}}, {.writers = 48});
  Cluster& cluster = experiment.cluster();
  const int follower = (cluster.Leader() + 1) % cluster.size();
  experiment.AddWatcher(
      "watcher that stays",
      {.first_member = static_cast<std::size_t>(follower), .stays = true, .with_previous = true});
  EXPECT_TRUE(experiment.writes().AwaitAcknowledged(200, absl::Seconds(30)));
  cluster.Kill(follower);
  EXPECT_TRUE(experiment.writes().AwaitAcknowledged(kMissedWrites, absl::Seconds(120)));
  cluster.Restart(follower);
  cluster.WaitUntilServing(follower);
  experiment.Finish();
  const std::string output = cluster.process(follower).Output();
  EXPECT_TRUE(absl::StrContains(output, "restore snapshot") ||  // etcd's words
              absl::StrContains(output, "installed snapshot"))  // steled's
      << "the follower did not need a snapshot, so nothing was shown";
}

// Its connection stays open, and the next leader needs this very follower for a majority.
TEST(SnapshotTest, ALeaderThatHangsWhileItSendsOneKeepsNobodyWaiting) {
  if (!ServerIsStele()) GTEST_SKIP() << "steled's flags and words are needed";
  Cluster cluster({.flags = {"--snapshot-count=50", "--snapshot-catchup-entries=10",
                             "--snapshot-bandwidth=200000"}});
  const int leader = cluster.Leader();
  const int behind = (leader + 1) % cluster.size();
  const int other = (leader + 2) % cluster.size();
  cluster.Kill(behind);
  etcdserverpb::PutRequest put;
  for (int i = 0; i < 700; ++i) {
    put.set_key(absl::StrCat("large/", i));
    put.set_value(std::string(15'000, static_cast<char>('a' + i % 26)));
    ASSERT_TRUE(cluster.client(leader).Put(put, absl::Seconds(10)).ok());
  }
  cluster.Restart(behind);
  ASSERT_TRUE(WaitFor(absl::Seconds(20), [&] {
    return absl::StrContains(cluster.process(behind).Output(), "receiving a snapshot");
  }));
  cluster.Pause(leader);
  const absl::Time since = absl::Now();
  EXPECT_TRUE(WaitFor(absl::Seconds(60), [&] {
    return cluster.client(other).Put(put, absl::Seconds(2)).ok();
  })) << "two members of three are well";
  std::cout << "writes went on after " << absl::Now() - since << "\n";
  cluster.Resume(leader);
}

}  // namespace
}  // namespace stele::process
