#include "src/server/flags/config_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "tests/server/flags/parse.h"

namespace stele::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A file that is gone with the test.
class ConfigFileTest : public ::testing::Test {
 protected:
  ConfigFileTest()
      : path_(::testing::TempDir() + "stele_" +
              ::testing::UnitTest::GetInstance()->current_test_info()->name() + ".yml") {}
  ~ConfigFileTest() override { std::remove(path_.c_str()); }

  std::vector<std::string> File(const std::string& text) {
    std::ofstream(path_) << text;
    return {"--config-file", path_};
  }
  // The error, without the path it begins with.
  std::string ErrorIn(const std::string& text) {
    const std::string error = ErrorOf(File(text));
    return error.starts_with(path_) ? error.substr(path_.size()) : error;
  }

  const std::string path_;
};

TEST_F(ConfigFileTest, KeysAreNamesOfFlags) {
  const Options options = OptionsOf(File(R"(
# a comment
name: 'm1'
data-dir: /var/lib/stele
listen-client-urls: http://a:1,http://b:2
log-outputs: [stderr, /tmp/log]
snapshot-count: 5000
strict-reconfig-check: no
watch-progress-notify-interval: 5000000000
grpc-keepalive-interval: 1h
auto-compaction-retention: "1"
experimental-max-learners: 2
)"));
  EXPECT_EQ(options.name, "m1");
  EXPECT_EQ(options.data_dir, "/var/lib/stele");
  EXPECT_THAT(options.listen_client_urls, ElementsAre("http://a:1", "http://b:2"));
  EXPECT_THAT(options.log_outputs, ElementsAre("stderr", "/tmp/log"));
  EXPECT_EQ(options.snapshot_count, 5000u);
  EXPECT_FALSE(options.strict_reconfig_check);
  EXPECT_EQ(options.watch_progress_interval, absl::Seconds(5));
  EXPECT_EQ(options.grpc_keepalive_interval, absl::Hours(1));
  EXPECT_EQ(options.max_learners, 2);
}

// The keys that the sample file of etcd 3.5 has, with its values.
TEST_F(ConfigFileTest, TheKeysOfEtcdsSampleAreTaken) {
  const std::vector<std::string> arguments = File(R"(
name: 'default'
data-dir:
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-v2: true
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
  allowed-cn:
  allowed-hostname:
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
)");
  EXPECT_EQ(OptionsOf(arguments).log_level, "debug");
  EXPECT_THAT(WarningsOf(arguments),
              ElementsAre(HasSubstr("discovery-fallback is ignored"),
                          HasSubstr("enable-v2 is ignored"), HasSubstr("enable-pprof is ignored")));
}

TEST_F(ConfigFileTest, AMistypedKeyIsNamedWithItsLineAndTheRightOne) {
  const auto warning = [this](const std::string& text) { return ElementsAre(path_ + text); };
  EXPECT_THAT(WarningsOf(File("name: a\n\ndata-dri: x\n")),
              warning(":3: data-dri: unknown key is ignored (did you mean data-dir?)"));
  EXPECT_THAT(WarningsOf(File("peer-transport-security:\n  cert-fiel: x\n")),
              warning(":2: peer-transport-security.cert-fiel: unknown key is ignored (did you mean "
                      "cert-file?)"));
  EXPECT_THAT(WarningsOf(File("zzz: {a: [1]}\n")), warning(":1: zzz: unknown key is ignored"));
}

TEST_F(ConfigFileTest, AnUnknownKeyMustNotLeaveCertificatesUnchecked) {
  const std::string peers = "peer-transport-security:\n  ";
  for (const char* line : {"ca-file: ca.crt", "peer-client-cert-auth: true", "trusted_ca_file: c",
                           "allowed-cns: [a]", "crl-file: c"}) {
    EXPECT_THAT(ErrorIn(peers + line), HasSubstr("would leave certificates unchecked")) << line;
  }
  for (const char* lines :
       {"ca-file:", "peer-client-cert-auth: no", "ca-file: c\n  trusted-ca-file: c",
        "peer-client-cert-auth: true\n  trusted-ca-file: c"}) {
    EXPECT_THAT(WarningsOf(File(peers + lines)), ElementsAre(HasSubstr("is ignored"))) << lines;
  }
}

TEST_F(ConfigFileTest, TheLaterOfRepeatedKeysWins) {
  EXPECT_EQ(OptionsOf(File("name: a\nname: b\n")).name, "b");
  EXPECT_THAT(WarningsOf(File("name: a\nname: b\n")),
              ElementsAre(path_ + ":2: name overrides " + path_ + ":1: name"));
  EXPECT_EQ(OptionsOf(File("name: a\nname:\n")).name, "default");
  EXPECT_EQ(OptionsOf(File("max-txn-ops: many\nmax-txn-ops: 7\n")).max_txn_ops, 7U);
}

TEST_F(ConfigFileTest, AnOlderNameDoesNotReplaceTheCurrentOne) {
  for (const char* text : {"log-output: a\nlog-outputs: [b]\n", "log-outputs: [b]\nlog-output: a\n",
                           "log-outputs:\nlog-output: b\n", "log-output: b\nlog-outputs:\n"}) {
    EXPECT_THAT(OptionsOf(File(text)).log_outputs, ElementsAre("b")) << text;
  }
}

TEST_F(ConfigFileTest, ARepeatedSectionLosesNoSetting) {
  const Options options =
      OptionsOf(File("peer-transport-security: {trusted-ca-file: c, auto-tls: false}\n"
                     "peer-transport-security: {auto-tls: true}\n"));
  EXPECT_EQ(options.peer_trusted_ca_file, "c");
  EXPECT_TRUE(options.peer_auto_tls);
}

TEST_F(ConfigFileTest, MergeKeys) {
  const Options options = OptionsOf(File(R"(
x-first: &first {name: first, max-txn-ops: 1}
x-second: &second {name: second, max-learners: 2}
<<: [*first, *second]
max-txn-ops: 3
client-transport-security: &tls {auto-tls: true}
peer-transport-security: {<<: *tls}
)"));
  EXPECT_EQ(options.name, "first");
  EXPECT_EQ(options.max_learners, 2);
  EXPECT_EQ(options.max_txn_ops, 3U);
  EXPECT_TRUE(options.peer_auto_tls);
  EXPECT_THAT(ErrorIn("<<: 7\n"), HasSubstr("must be a mapping"));
  EXPECT_THAT(ErrorIn("<<: &self {<<: [*self, *self]}\n"), HasSubstr("inside its anchor"));
}

TEST_F(ConfigFileTest, AQuoteThatIsNeverClosedDoesNotSwallowTheRest) {
  EXPECT_THAT(ErrorIn("name: \"a\nclient-transport-security: {auto-tls: true}\n"),
              HasSubstr("a quote above is never closed"));
}

TEST_F(ConfigFileTest, OnlyTheFirstDocumentIsRead) {
  EXPECT_EQ(OptionsOf(File("---\nname: a\n---\nname: [b\n")).name, "a");
}

TEST_F(ConfigFileTest, KeysInAnyCaseAndNumbersInAnySpelling) {
  EXPECT_TRUE(OptionsOf(File("Peer-Transport-Security: {AUTO-TLS: On}")).peer_auto_tls);
  for (const std::string number :
       {"1000", "1_000", "+1000", "0x3e8", "01750", "1e3", "1000.0", "1.0E+03"}) {
    const Options options = OptionsOf(File(
        "max-txn-ops: " + number + "\ngrpc-keepalive-timeout: " + number + "\nname: " + number));
    EXPECT_EQ(options.max_txn_ops, 1000U) << number;
    EXPECT_EQ(options.grpc_keepalive_timeout, absl::Microseconds(1)) << number;
    EXPECT_EQ(options.name, number);
  }
  EXPECT_EQ(OptionsOf(File("auto-compaction-retention: 2.0")).auto_compaction.period,
            absl::Hours(2));
  for (const std::string wrong : {"1.5", "1e30", ".inf", "nan"}) {
    EXPECT_THAT(ErrorIn("max-txn-ops: " + wrong), HasSubstr(":1: max-txn-ops: '" + wrong + "'"));
  }
}

TEST_F(ConfigFileTest, EveryLineBreakOfYamlEndsAComment) {
  for (const std::string end : {"\n", "\r", "\r\n", "\xc2\x85", "\u2028"}) {
    EXPECT_EQ(OptionsOf(File("# comment" + end + "name: a" + end)).name, "a");
    EXPECT_THAT(ErrorIn("#" + end + "name: []"), HasSubstr(":2: name"));
  }
  std::string utf16 = "\xff\xfe";
  for (const char c : std::string("# comment\rname: a\r\n")) utf16 += {c, '\0'};
  EXPECT_EQ(OptionsOf(File(utf16)).name, "a");
}

TEST_F(ConfigFileTest, AWrongValueIsNamedWithItsLine) {
  EXPECT_EQ(ErrorIn("name: a\nheartbeat-interval: soon\n"),
            ":2: heartbeat-interval: 'soon' is not a non-negative integer");
  EXPECT_EQ(ErrorIn("election-timeout: 10\n"),
            ":1: election-timeout: 10 ms is less than five times --heartbeat-interval (100 ms)");
  EXPECT_EQ(ErrorIn("name: [a, b]\n"), ":1: name: must be a plain value");
  EXPECT_EQ(ErrorIn("peer-transport-security: x\n"),
            ":1: peer-transport-security: must hold keys of its own");
  EXPECT_EQ(ErrorIn("- name\n"), ":1: is not a list of 'key: value'");
  EXPECT_EQ(ErrorIn("feature-gates: Non=true\n"),
            ":1: feature-gates: unrecognized feature gate: Non");
}

TEST_F(ConfigFileTest, WhatIsNoYamlIsNamedWithItsLine) {
  EXPECT_THAT(ErrorIn("name: a\ndata-dir: [x\n"), HasSubstr(":"));
  EXPECT_THAT(ErrorIn("name: {a\n"), ::testing::MatchesRegex(":[0-9]+: .+"));
  EXPECT_THAT(ErrorOf({"--config-file=/does/not/exist"}),
              "--config-file: /does/not/exist cannot be read: No such file or directory");
  EXPECT_THAT(ErrorOf({}, {{"ETCD_CONFIG_FILE", "/does/not/exist"}}),
              HasSubstr("ETCD_CONFIG_FILE: /does/not/exist cannot be read"));
  EXPECT_THAT(ErrorOf({"--config-file=/tmp"}), HasSubstr("--config-file: /tmp cannot be read"));
}

TEST_F(ConfigFileTest, SecurityHasItsSections) {
  EXPECT_THAT(ErrorIn("client-transport-security:\n  client-cert-auth: true\n"),
              HasSubstr(":2: client-transport-security.client-cert-auth: no URL of"));
  EXPECT_THAT(ErrorIn("client-transport-security:\n  allowed-cn: [a]\n"),
              HasSubstr("needs --trusted-ca-file"));
  EXPECT_TRUE(OptionsOf(File("peer-transport-security:\n  auto-tls: yes\n")).peer_auto_tls);
}

TEST_F(ConfigFileTest, FlagsAndVariablesAreIgnoredThen) {
  std::vector<std::string> arguments = File("name: file\n");
  arguments.insert(arguments.end(), {"--name=flag", "--heartbeat-interval=10"});
  const Environment environment = {{"ETCD_NAME", "variable"}, {"ETCD_DATA_DIR", "/x"}};
  const Options options = OptionsOf(arguments, environment);
  EXPECT_EQ(options.name, "file");
  EXPECT_EQ(options.heartbeat_interval_ms, 100);
  EXPECT_EQ(options.data_dir, "file.stele");
  EXPECT_THAT(WarningsOf(arguments, environment),
              ElementsAre(path_ + " is used, so these are ignored: --name, --heartbeat-interval, "
                                  "ETCD_DATA_DIR"));
  EXPECT_EQ(OptionsOf({}, {{"ETCD_CONFIG_FILE", path_}}).name, "file");
  EXPECT_EQ(ErrorOf({"--config-file", path_, "--bogus"}), "flag provided but not defined: --bogus");
}

TEST_F(ConfigFileTest, ProtectionBesideTheFileIsNotIgnored) {
  const auto is_refused = ::testing::HasSubstr("the store would be open");
  EXPECT_THAT(ErrorOf(File("name: a\n"), {{"STELE_JOIN", "10.0.0.1"}}), is_refused);
  EXPECT_THAT(ErrorOf({"--config-file", path_, "--init"}), is_refused);
  EXPECT_THAT(ErrorOf({"--config-file", path_, "--initial-root-password-file=f"}), is_refused);
  EXPECT_EQ(OptionsOf({"--config-file", path_, "--init=false"}).name, "a");
  EXPECT_TRUE(OptionsOf(File("init: true\n"), {{"STELE_INIT", "true"}}).init);
}

TEST_F(ConfigFileTest, AnEmptyFileIsAllDefaults) {
  EXPECT_EQ(OptionsOf(File("# nothing\n")).name, "default");
  for (const char* text : {"", "# nothing\n", "{}", "name:\n"}) {
    EXPECT_THAT(WarningsOf(File(text)), ElementsAre(HasSubstr("has no settings"))) << text;
  }
}

}  // namespace
}  // namespace stele::server
