// A leader that is stopped for a while and then goes on must not answer from the past; one whose
// disk stands still must answer at all.
#include <absl/strings/str_cat.h>
#include <absl/time/clock.h>
#include <gtest/gtest.h>

#include <iostream>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "tests/process/harness/experiment.h"
#include "tests/process/harness/load_keys.h"

namespace stele::process {
namespace {

// Linearizable reads that are waiting at a member while it is stopped. They reach it together, at
// the moment it goes on and still believes that it leads.
class WaitingReads {
 public:
  WaitingReads(MemberClient* client, int member, int count)
      : results_(static_cast<std::size_t>(count)) {
    for (auto& result : results_) {
      threads_.emplace_back([client, member, &result] {
        result = ReadAll(*client, member, /*linearizable=*/true, absl::Seconds(15));
      });
    }
  }
  ~WaitingReads() { Join(); }
  WaitingReads(const WaitingReads&) = delete;
  WaitingReads& operator=(const WaitingReads&) = delete;

  // Waits for the answers and adds them to the history. Returns how many there were.
  int Collect(Experiment& experiment) {
    Join();
    int answered = 0;
    for (auto& result : results_) {
      if (!result) continue;
      ++answered;
      experiment.AddRead(*std::move(result));
    }
    return answered;
  }

 private:
  void Join() {
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  std::vector<std::optional<history::Operation>> results_;
  std::vector<std::thread> threads_;
};

TEST(PauseTest, AStoppedLeaderGivesNoStaleReads) {
  Experiment experiment;
  Cluster& cluster = experiment.cluster();
  std::vector<std::int64_t> pauses_ns;
  int answered = 0;
  for (int round = 0; round < Scaled(2) && !HasFailure(); ++round) {
    const int leader = cluster.Leader();
    EXPECT_TRUE(experiment.writes().AwaitAcknowledged(100, absl::Seconds(30)));
    pauses_ns.push_back(MonotonicNs());
    cluster.Pause(leader);
    experiment.ExpectWritesResume(leader);
    EXPECT_TRUE(experiment.writes().AwaitAcknowledged(100, absl::Seconds(30)));
    // By now the others have a leader and newer writes, of which the stopped one knows nothing.
    WaitingReads waiting(&cluster.client(leader), leader, 20);
    EXPECT_TRUE(experiment.writes().AwaitAcknowledged(50, absl::Seconds(30)));
    cluster.Resume(leader);
    answered += waiting.Collect(experiment);
    cluster.WaitUntilAllServe();
  }
  EXPECT_GT(answered, 0) << "no read outlived the pause, so nothing was shown";
  experiment.Finish();
  for (const std::int64_t pause_ns : pauses_ns) {
    std::cout << "SIGSTOP of the leader, time to the next acknowledged write: "
              << experiment.GapAfter(pause_ns) << "\n";
  }
  std::cout << "linearizable reads that waited at the stopped leader: " << answered << "\n";
}

// It serves until it has handed over. Its port stays open and its pings are answered, so only an
// error makes clients go elsewhere after that. It still passes their renewals on.
TEST(PauseTest, ALeaderWhoseDiskHangsSaysSo) {
  STELE_REQUIRE_LOOP_DISKS();
  constexpr absl::Duration kPatience = absl::Seconds(15);
  Cluster cluster({.disk_bytes = std::uint64_t{256} << 20U});
  const int leader = cluster.Leader();
  MemberClient& client = cluster.client(leader);
  const auto lease = client.LeaseGrant(60, kPatience);
  ASSERT_TRUE(lease.ok()) << lease.status();
  cluster.disk(leader).Freeze();
  etcdserverpb::PutRequest put;
  put.set_key("a");
  client.Put(put, kPatience).IgnoreError();
  EXPECT_TRUE(WaitFor(4 * kPatience, [&] {
    return absl::StrContains(cluster.process(leader).Output(), "out of service");
  }));
  const absl::Time frozen_at = absl::Now();
  absl::Status read;
  absl::Status renewal;
  std::thread reader([&] {
    etcdserverpb::RangeRequest range;
    range.set_key("a");
    read = client.Range(range, kPatience).status();
  });
  std::thread keeper([&] { renewal = client.KeepAliveOnce(lease->id(), kPatience).status(); });
  const absl::Status written = client.Put(put, kPatience).status();
  reader.join();
  keeper.join();
  const absl::Duration took = absl::Now() - frozen_at;
  cluster.disk(leader).Thaw();
  EXPECT_TRUE(renewal.ok()) << renewal;
  for (const absl::Status& status : {written, read}) {
    EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  }
  EXPECT_LT(took, SpeedLimit(absl::Seconds(10)));
  cluster.WaitUntilAllServe();
}

}  // namespace
}  // namespace stele::process
