#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/server/flags/parse.h"

namespace stele::server {
namespace {

TEST(AdjustedValuesTest, ZeroAndEmptyMeanTheDefault) {
  const std::vector<std::string> words = {"--max-concurrent-streams=0",
                                          "--max-request-bytes=0",
                                          "--max-txn-ops=0",
                                          "--auth-token=",
                                          "--auth-token-ttl=0",
                                          "--bcrypt-cost=0",
                                          "--self-signed-cert-validity=0",
                                          "--auto-compaction-mode=",
                                          "--auto-compaction-retention=",
                                          "--watch-progress-notify-interval=0",
                                          "--log-level=",
                                          "--log-format=",
                                          "--log-outputs="};
  EXPECT_THAT(WarningsOf(words), ::testing::IsEmpty());
  const Options options = OptionsOf(words);
  EXPECT_EQ(options.max_concurrent_streams, 4'294'967'295U);
  EXPECT_EQ(options.max_request_bytes, 1'572'864U);
  EXPECT_EQ(options.max_txn_ops, 128U);
  EXPECT_EQ(options.auth_token_ttl_s, 300U);
  EXPECT_EQ(options.watch_progress_interval, absl::Minutes(10));
  EXPECT_EQ(options.auto_compaction.mode, AutoCompactionPolicy::Mode::kOff);
}

TEST(AdjustedValuesTest, LogLevelsHaveOtherSpellings) {
  EXPECT_EQ(OptionsOf({"--log-level=DEBUG"}).log_level, "debug");
  EXPECT_EQ(OptionsOf({"--log-level=Warning"}).log_level, "warn");
}

TEST(AdjustedValuesTest, ValuesOutOfRangeAreReplacedWithAWarning) {
  const std::vector<std::string> words = {"--bcrypt-cost=32", "--max-request-bytes=10737418240",
                                          "--watch-progress-notify-interval=99ms", "--metrics=all",
                                          "--grpc-keepalive-interval=-1s"};
  const Options options = OptionsOf(words);
  EXPECT_EQ(options.bcrypt_cost, 10U);
  EXPECT_EQ(options.max_request_bytes, 1U << 30U);
  EXPECT_EQ(options.watch_progress_interval, absl::Milliseconds(100));
  EXPECT_EQ(options.metrics, "basic");
  EXPECT_EQ(options.grpc_keepalive_interval, absl::ZeroDuration());
  EXPECT_EQ(WarningsOf(words).size(), words.size());
  EXPECT_THAT(WarningsOf({}, {{"ETCD_BCRYPT_COST", "3"}}),
              ::testing::ElementsAre("ETCD_BCRYPT_COST: 3 is not between 4 and 31; using 10"));
}

TEST(AdjustedValuesTest, ADurationInModeRevisionCountsNanoseconds) {
  const std::vector<std::string> words = {"--auto-compaction-mode=revision",
                                          "--auto-compaction-retention=1s"};
  EXPECT_EQ(OptionsOf(words).auto_compaction.revisions, 1'000'000'000);
  EXPECT_THAT(WarningsOf(words), ::testing::ElementsAre(::testing::HasSubstr("periodic")));
}

TEST(AdjustedValuesTest, TheProgramsNameSetsWhatDiffersFromEtcd) {
  for (const char* argv0 : {"/usr/bin/etcd", "etcd", "/etcd/steled", "etcd-old"}) {
    const bool is_etcd = std::string(argv0).ends_with("etcd");
    const Options options = ParseCommandLine({"--name=x"}, {}, BehaviorOf(argv0))->options;
    EXPECT_EQ(options.force_new_cluster_at_every_start, is_etcd) << argv0;
    EXPECT_EQ(options.removed_exit_code, is_etcd ? 0 : 3) << argv0;
    EXPECT_EQ(options.data_dir, is_etcd ? "x.etcd" : "x.stele") << argv0;
  }
}

TEST(AdjustedValuesTest, DiscoveryReplacesOnlyTheDefaultInitialCluster) {
  const std::string discovery = "--discovery-srv=stele.test";
  EXPECT_FALSE(OptionsOf({discovery, "--initial-cluster=default=http://localhost:2380"})
                   .initial_cluster_given);
  EXPECT_THAT(ErrorOf({discovery, "--initial-cluster=a=http://h:1"}),
              ::testing::HasSubstr("cannot be given together"));
}

}  // namespace
}  // namespace stele::server
