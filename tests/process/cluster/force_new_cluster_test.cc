// The last member of a cluster goes on alone, with all it had, and the others, should they come
// back, have nothing to do with it.
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <memory>

#include "tests/process/harness/cluster.h"
#include "tests/process/harness/stele_command.h"

namespace stele::process {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);
constexpr int kWrites = 200;
constexpr char kFlag[] = "--force-new-cluster";

absl::StatusOr<etcdserverpb::PutResponse> Put(Cluster& cluster, int member,
                                              const std::string& key) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value("value of " + key);
  return cluster.client(member).Put(put, kPatience);
}

std::int64_t CountOf(Cluster& cluster, int member, bool serializable) {
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_range_end("l");
  range.set_count_only(true);
  range.set_serializable(serializable);
  const auto reply = cluster.client(member).Range(range, kPatience);
  return reply.ok() ? reply->count() : -1;
}

std::uint64_t ClusterId(Cluster& cluster, int member) {
  const auto reply = cluster.client(member).Status(kPatience);
  EXPECT_TRUE(reply.ok()) << reply.status();
  return reply.ok() ? reply->header().cluster_id() : 0;
}

// A member of the cluster as a process of the test's own, with more flags.
class Forced {
 public:
  Forced(Cluster& cluster, int member, bool with_flag) {
    std::vector<std::string> arguments = cluster.Arguments(member);
    if (with_flag) arguments.emplace_back(kFlag);
    process_ = std::make_unique<ServerProcess>(ServerBinary(), arguments,
                                               cluster.directory() / "forced.log");
    cluster.WaitUntilServing(member, *process_);
  }
  std::string Output() const { return process_->Output(); }
  void Stop() {
    process_->Signal(SIGTERM);
    EXPECT_TRUE(process_->WaitForExit(kPatience).has_value());
  }

 private:
  std::unique_ptr<ServerProcess> process_;
};

TEST(ForceNewClusterTest, OneMemberGoesOnAlone) {
  Cluster cluster({});
  for (int i = 0; i < kWrites; ++i) {
    const auto reply = Put(cluster, 1, absl::StrCat("k", i));
    ASSERT_TRUE(reply.ok()) << reply.status();
  }
  EXPECT_TRUE(WaitFor(kPatience, [&] { return CountOf(cluster, 0, true) == kWrites; }));
  cluster.WaitUntilSynced(0);
  const std::uint64_t old_cluster = ClusterId(cluster, 0);
  cluster.KillAll();
  std::uint64_t new_cluster = 0;
  {
    Forced alone(cluster, 0, true);
    EXPECT_EQ(CountOf(cluster, 0, false), kWrites);
    new_cluster = ClusterId(cluster, 0);
    EXPECT_NE(new_cluster, old_cluster);
    EXPECT_TRUE(Put(cluster, 0, "k-alone").ok());
    EXPECT_TRUE(std::filesystem::exists(cluster.data_dir(0) / "former"));
    // The others come back: they are a cluster without it.
    cluster.Restart(1);
    cluster.Restart(2);
    cluster.WaitUntilServing(1);
    cluster.WaitUntilServing(2);
    EXPECT_EQ(ClusterId(cluster, 1), old_cluster);
    EXPECT_EQ(CountOf(cluster, 1, false), kWrites);
    EXPECT_TRUE(Put(cluster, 1, "k-others").ok());
    EXPECT_TRUE(Put(cluster, 0, "k-alone-2").ok());
    EXPECT_EQ(CountOf(cluster, 0, false), kWrites + 2);
    const std::string members = Stele({cluster.address(0)}, {"member", "list"});
    EXPECT_EQ(std::ranges::count(members, '\n'), 1) << members;
    alone.Stop();
  }
  {
    Forced again(cluster, 0, true);  // the flag was forgotten
    EXPECT_TRUE(absl::StrContains(again.Output(), "remove the flag")) << again.Output();
    EXPECT_EQ(ClusterId(cluster, 0), new_cluster);
    again.Stop();
  }
  {
    Forced without(cluster, 0, false);
    EXPECT_EQ(ClusterId(cluster, 0), new_cluster);
    EXPECT_EQ(CountOf(cluster, 0, false), kWrites + 2);
    without.Stop();
  }
  Forced anew(cluster, 0, true);
  EXPECT_NE(ClusterId(cluster, 0), new_cluster);
  EXPECT_EQ(CountOf(cluster, 0, false), kWrites + 2);
  anew.Stop();
}

// Their replacements were started before anybody thought of the flag.
TEST(ForceNewClusterTest, WhoWaitsInQuarantineJoinsOnceItIsAdded) {
  Cluster cluster({});
  ASSERT_TRUE(Put(cluster, 0, "k").ok());
  for (const int lost : {1, 2}) {
    cluster.Kill(lost);
    std::filesystem::remove_all(cluster.data_dir(lost));
  }
  for (const int lost : {1, 2}) {
    cluster.Restart(lost);
    EXPECT_TRUE(WaitFor(kPatience, [&] {
      return absl::StrContains(cluster.process(lost).Output(), "not replaced yet");
    }));
  }
  cluster.Kill(0);
  Forced survivor(cluster, 0, true);
  for (const int lost : {1, 2}) {
    Stele({cluster.address(0)}, {"member", "add", absl::StrCat("m", lost),
                                 absl::StrCat("--peer-urls=", cluster.peer_url(lost))});
    cluster.WaitUntilServing(lost);
    EXPECT_EQ(ClusterId(cluster, lost), ClusterId(cluster, 0));
    EXPECT_EQ(CountOf(cluster, lost, false), 1);
  }
  survivor.Stop();
}

}  // namespace
}  // namespace stele::process
