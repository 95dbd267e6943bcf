// Starting and stopping one server as an operator does, and what it says when it cannot start.
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <absl/time/clock.h>
#include <gtest/gtest.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "tests/process/harness/experiment.h"
#include "tests/process/harness/ports.h"
#include "tests/process/harness/stele_command.h"

namespace stele::process {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(15);

TEST(StartupTest, SigtermUnderLoadEndsSoonAndLosesNothing) {
  Experiment experiment({.members = 1});
  Cluster& cluster = experiment.cluster();
  EXPECT_TRUE(experiment.writes().AwaitAcknowledged(200, kPatience));
  const absl::Time start = absl::Now();
  cluster.process(0).Signal(SIGTERM);
  const auto code = cluster.process(0).WaitForExit(kPatience);
  std::cout << "SIGTERM took " << absl::Now() - start << "\n";
  ASSERT_TRUE(code.has_value());
  // etcd cleans up and then ends by the signal it was sent.
  EXPECT_EQ(*code, 128 + SIGTERM);
  cluster.Restart(0);
  cluster.WaitUntilServing(0);
  experiment.ExpectWritesResume(-1);
  experiment.Finish();
}

TEST(StartupTest, SigtermOfTheLeaderLetsTheOthersGoOn) {
  Experiment experiment;
  Cluster& cluster = experiment.cluster();
  const int leader = cluster.Leader();
  EXPECT_TRUE(experiment.writes().AwaitAcknowledged(100, kPatience));
  cluster.process(leader).Signal(SIGTERM);
  experiment.ExpectWritesResume(leader);
  EXPECT_TRUE(cluster.process(leader).WaitForExit(kPatience).has_value());
  cluster.Restart(leader);
  cluster.WaitUntilServing(leader);
  experiment.Finish();
}

TEST(StartupTest, AMemberThatWaitsForTheOthersEndsByTheSignalItIsSent) {
  if (!ServerIsStele()) GTEST_SKIP() << "the text of steled's log is looked for";
  for (const int signal : {SIGINT, SIGTERM}) {
    Cluster cluster({});
    cluster.KillAll();
    cluster.Restart(0);
    EXPECT_TRUE(WaitFor(
        kPatience, [&] { return absl::StrContains(cluster.process(0).Output(), "starts: term"); }));
    cluster.process(0).Signal(signal);
    EXPECT_EQ(cluster.process(0).WaitForExit(kPatience), 128 + signal);
  }
}

// Promises that only steled makes.
class SteledStartupTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!ServerIsStele()) GTEST_SKIP() << ServerBinary() << " makes other promises";
  }

  // Starts a server that must refuse, with one line on its output. Returns the line.
  static std::string Refusal(const Cluster& cluster, const std::vector<std::string>& arguments,
                             int code = 1) {
    ServerProcess process(ServerBinary(), arguments, cluster.directory() / "refused.log");
    EXPECT_EQ(process.WaitForExit(kPatience), code);
    const std::vector<std::string> lines =
        absl::StrSplit(process.Output(), '\n', absl::SkipEmpty());
    EXPECT_EQ(lines.size(), 1u) << process.Output();
    return lines.empty() ? "" : lines.front();
  }
};

TEST_F(SteledStartupTest, AClusterThatStartsAsAWholeAwaitsNoElectionTimeout) {
  Cluster cluster({.flags = {"--election-timeout=40000", "--heartbeat-interval=100"}});
  const absl::Time start = absl::Now();
  cluster.KillAll();
  for (int member = 0; member < cluster.size(); ++member) cluster.Restart(member);
  cluster.WaitUntilAllServe();
  const absl::Duration took = absl::Now() - start;
  std::cout << "a killed cluster served after " << took << "\n";
  EXPECT_LT(took, absl::Seconds(30));
}

// As by images of disks. Two that are older would make a majority.
TEST_F(SteledStartupTest, WhatTheNewestOfOldCopiesHoldsSurvives) {
  constexpr int kPuts = 5;
  Cluster cluster({});
  const auto count = [&](int member) {
    etcdserverpb::RangeRequest range;
    range.set_key("k");
    range.set_range_end("l");
    range.set_serializable(true);
    const auto reply = cluster.client(member).Range(range, kPatience);
    return reply.ok() ? reply->count() : -1;
  };
  const auto image = [&](int member) {
    return cluster.directory() / absl::StrCat("image", member);
  };
  for (int member = 0; member < cluster.size(); ++member) {
    for (int i = 0; i < kPuts; ++i) {
      etcdserverpb::PutRequest put;
      put.set_key(absl::StrCat("k", member, i));
      ASSERT_TRUE(cluster.client(member).Put(put, kPatience).ok());
    }
    ASSERT_TRUE(WaitFor(kPatience, [&] { return count(member) == (member + 1) * kPuts; }));
    cluster.WaitUntilSynced(member);
    cluster.Pause(member);
    std::filesystem::copy(cluster.data_dir(member), image(member),
                          std::filesystem::copy_options::recursive);
    cluster.Resume(member);
  }
  cluster.KillAll();
  for (int member = cluster.size() - 1; member >= 0; --member) {
    std::filesystem::remove_all(cluster.data_dir(member));
    std::filesystem::rename(image(member), cluster.data_dir(member));
    cluster.Restart(member);
    // Two that do not know of the third after half a second go on without it.
    ASSERT_TRUE(WaitFor(kPatience, [&] {
      return absl::StrContains(cluster.process(member).Output(), " starts: term ");
    }));
  }
  cluster.WaitUntilAllServe();
  for (int member = 0; member < cluster.size(); ++member) {
    EXPECT_TRUE(WaitFor(kPatience, [&] { return count(member) == cluster.size() * kPuts; }))
        << count(member);
  }
}

TEST_F(SteledStartupTest, DataDirectoryIsForTheOwnerAlone) {
  Cluster cluster({.members = 1});
  struct stat facts {};
  ASSERT_EQ(stat(cluster.data_dir(0).c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 0777, 0700u);
}

TEST_F(SteledStartupTest, ASecondProcessOnTheDataDirectoryIsRefused) {
  Cluster cluster({.members = 1});
  const std::string line = Refusal(cluster, cluster.Arguments(0));
  EXPECT_TRUE(absl::StrContains(line, cluster.data_dir(0).string())) << line;
  cluster.WaitUntilServing(0);
}

TEST_F(SteledStartupTest, FlagsOfAnotherClusterAreIgnoredWithAWarning) {
  Cluster cluster({.members = 1});
  cluster.Kill(0);
  std::vector<std::string> arguments = cluster.Arguments(0);
  for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
    if (arguments[i] == "--initial-cluster-token") arguments[i + 1] = "another-cluster";
  }
  const std::filesystem::path log = cluster.directory() / "other.log";
  ServerProcess process(ServerBinary(), arguments, log);
  cluster.WaitUntilServing(0, process);
  EXPECT_TRUE(WaitFor(kPatience, [&] {
    std::string text;
    std::getline(std::ifstream(log), text, '\0');
    return absl::StrContains(text, cluster.data_dir(0).string() + ": belongs to cluster");
  }));
}

// By then the cluster knows of itself what --initial-cluster once said.
TEST_F(SteledStartupTest, AMemberWithDataMayHaveAnotherNameAndAddress) {
  Cluster cluster({.members = 1});
  cluster.Kill(0);
  std::vector<std::string> arguments = cluster.Arguments(0);
  const auto change = [&arguments](const std::string& flag, const std::string& value) {
    for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
      if (arguments[i] == flag) arguments[i + 1] = value;
    }
  };
  change("--name", "renamed");
  {
    ServerProcess renamed(ServerBinary(), arguments, cluster.directory() / "renamed.log");
    cluster.WaitUntilServing(0, renamed);
  }
  change("--initial-advertise-peer-urls", "http://localhost:1");
  {
    ServerProcess moved(ServerBinary(), arguments, cluster.directory() / "moved.log");
    cluster.WaitUntilServing(0, moved);
  }
  const std::string elsewhere = cluster.directory() / "new.data";
  change("--data-dir", elsewhere);
  const std::string line = Refusal(cluster, arguments);
  EXPECT_TRUE(absl::StrContains(line, "'renamed' is not among")) << line;
  EXPECT_FALSE(std::filesystem::exists(elsewhere));
}

// The thread of this name, stopped where it is.
pid_t StopThread(pid_t process, const std::string& name) {
  for (const auto& entry :
       std::filesystem::directory_iterator(absl::StrCat("/proc/", process, "/task"))) {
    std::string found;
    std::ifstream(entry.path() / "comm") >> found;
    const pid_t thread = std::stoi(entry.path().filename());
    if (found != name || ptrace(PTRACE_SEIZE, thread, nullptr, nullptr) != 0) continue;
    ptrace(PTRACE_INTERRUPT, thread, nullptr, nullptr);
    return waitpid(thread, nullptr, __WALL) == thread ? thread : -1;
  }
  return -1;
}

TEST_F(SteledStartupTest, SigtermEndsItAlthoughAThreadHangs) {
  Cluster cluster({.members = 1});
  const pid_t thread = StopThread(cluster.process(0).pid(), "apply");
  if (thread < 0) GTEST_SKIP() << "threads cannot be stopped here";
  const absl::Time start = absl::Now();
  cluster.process(0).Signal(SIGTERM);
  EXPECT_TRUE(WaitFor(absl::Seconds(60), [thread] {
    return waitpid(thread, nullptr, __WALL | WNOHANG) == thread;  // whoever stopped it hears of it
  }));
  EXPECT_EQ(cluster.process(0).WaitForExit(kPatience), 128 + SIGTERM);
  EXPECT_LT(absl::Now() - start, absl::Seconds(40));
  cluster.Restart(0);
  cluster.WaitUntilServing(0);
}

// Restores get other flags than the service has, as a rule: none, or a token of their own.
TEST_F(SteledStartupTest, ARestoredMemberStartsWithTheFlagsOfTheService) {
  Cluster cluster({.members = 1});
  const std::string backup = cluster.directory() / "backup";
  Stele({cluster.address(0)}, {"snapshot", "save", backup});
  cluster.Kill(0);
  const std::vector<std::vector<std::string>> wishes = {{}, {"--initial-cluster-token", "another"}};
  for (const std::vector<std::string>& flags : wishes) {
    std::filesystem::remove_all(cluster.data_dir(0));
    std::vector<std::string> restore{"snapshot", "restore", backup, "--data-dir",
                                     cluster.data_dir(0)};
    restore.insert(restore.end(), flags.begin(), flags.end());
    Stele({cluster.address(0)}, restore);
    cluster.Restart(0);
    cluster.WaitUntilServing(0);
    cluster.Kill(0);
  }
}

// As when the only control plane moves and its manifest is edited.
TEST_F(SteledStartupTest, AMemberThatIsAloneMayMove) {
  Cluster cluster({.members = 1});
  cluster.Kill(0);
  cluster.set_peer_url(0, absl::StrCat("http://127.0.0.1:", FreePorts(1)[0]));
  cluster.Restart(0);
  cluster.WaitUntilServing(0);
}

// What the flag allows must also pass between members.
TEST_F(SteledStartupTest, RequestsAsLargeAsAllowedAreReplicated) {
  // Each copy of the value can take seconds on a busy machine, and heartbeats queue behind it. A
  // member's request timeout grows with its election timeout. Under the thread sanitizer, each copy
  // also faults in shadow memory of several times its size.
  const std::int64_t election_ms = ServerIsSanitized() ? 50'000 : 25'000;
  Cluster cluster(
      {.flags = {"--max-request-bytes=80000000", "--stele-client-memory-bytes=1000000000",
                 "--heartbeat-interval=500", absl::StrCat("--election-timeout=", election_ms)}});
  const int leader = cluster.Leader();
  etcdserverpb::PutRequest large;
  large.set_key("large");
  large.mutable_value()->resize(70'000'000, 'x');
  etcdserverpb::PutRequest small;
  small.set_key("small");
  // Passed on to the leader, and from there to both.
  MemberClient& follower = cluster.client((leader + 1) % cluster.size());
  const auto put = follower.Put(large, TimeLimit(absl::Seconds(60)));
  EXPECT_TRUE(put.ok()) << put.status();
  EXPECT_TRUE(follower.Put(small, TimeLimit(absl::Seconds(10))).ok());
}

TEST_F(SteledStartupTest, AnAddressInUseIsNamed) {
  Cluster cluster({.members = 1});
  for (const char* flag : {"--listen-client-urls", "--listen-peer-urls"}) {
    SCOPED_TRACE(flag);
    std::vector<std::string> arguments = cluster.Arguments(0);
    for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
      if (arguments[i] == "--data-dir") arguments[i + 1] = cluster.directory() / "another.data";
      // The other address is a free one.
      const bool listens = arguments[i].starts_with("--listen-");
      if (listens && arguments[i] != flag) arguments[i + 1] = "http://127.0.0.1:0";
    }
    EXPECT_NE(Refusal(cluster, arguments).find(flag), std::string::npos);
  }
}

TEST_F(SteledStartupTest, BadFlagsAreNamed) {
  struct Case {
    std::string flag;
    std::string value;
    int code;
  };
  const std::vector<Case> cases = {
      {"--no-such-flag", "1", 2},
      {"--listen-client-urls", "nonsense", 2},
      {"--listen-peer-urls", "http://127.0.0.1", 2},
      {"--heartbeat-interval", "soon", 2},
      {"--heartbeat-interval", "5000", 1},
      {"--initial-cluster", "other=http://127.0.0.1:1", 1},
      {"--initial-cluster-state", "perhaps", 2},
      {"--snapshot-count", "-1", 2},
      {"--data-dir", "/proc/stele", 1},
  };
  Cluster cluster({.members = 1});
  cluster.Kill(0);
  std::filesystem::remove_all(cluster.data_dir(0));  // with data, --initial-cluster is ignored
  for (const Case& bad : cases) {
    SCOPED_TRACE(bad.flag + " " + bad.value);
    std::vector<std::string> arguments = cluster.Arguments(0);
    bool replaced = false;
    for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
      if (arguments[i] != bad.flag) continue;
      arguments[i + 1] = bad.value;
      replaced = true;
    }
    if (!replaced) arguments.insert(arguments.end(), {bad.flag, bad.value});
    const std::string line = Refusal(cluster, arguments, bad.code);
    EXPECT_TRUE(absl::StrContains(line, bad.flag.substr(2)) || absl::StrContains(line, bad.value))
        << line;
  }
}

}  // namespace
}  // namespace stele::process
