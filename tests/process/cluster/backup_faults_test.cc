// Backups and restores that are interrupted: whatever happens, nothing that looks whole is not.
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/time/clock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <random>
#include <sstream>
#include <thread>

#include "tests/process/harness/experiment.h"
#include "tests/process/harness/restored_members.h"
#include "tests/process/harness/stele_command.h"

namespace stele::process {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);
constexpr std::size_t kValueBytes = std::size_t{1} << 20;
constexpr int kValues = 8;
const std::vector<std::string> kNobody = {"127.0.0.1:1"};

std::string RandomBytes(std::size_t size, std::uint64_t seed) {
  std::mt19937_64 random(seed);
  std::string bytes;
  while (bytes.size() < size) bytes.push_back(static_cast<char>(random()));
  return bytes;
}

void PutValues(Cluster& cluster) {
  for (int i = 0; i < kValues; ++i) {
    etcdserverpb::PutRequest put;
    put.set_key(absl::StrCat("k", i));
    put.set_value(RandomBytes(kValueBytes, static_cast<std::uint64_t>(i)));
    const auto reply = cluster.client(0).Put(put, kPatience);
    ASSERT_TRUE(reply.ok()) << reply.status();
  }
}

std::uintmax_t SizeOf(const std::filesystem::path& path) {
  std::error_code missing;
  const std::uintmax_t size = std::filesystem::file_size(path, missing);
  return missing ? 0 : size;
}

std::string ReadFile(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream bytes;
  bytes << file.rdbuf();
  return std::move(bytes).str();
}

// The first test of this program: see loop_disk.h.
TEST(BackupDiskTest, AFullDiskLeavesNothing) {
  STELE_REQUIRE_LOOP_DISKS();
  Cluster cluster({.members = 1});
  PutValues(cluster);
  const std::filesystem::path backup = cluster.directory() / "backup";
  Stele({cluster.address(0)}, {"snapshot", "save", backup});
  std::filesystem::create_directory(cluster.directory() / "mount");
  LoopDisk disk(cluster.directory() / "image", cluster.directory() / "mount",
                std::uint64_t{6} << 20);
  const std::filesystem::path small = disk.path() / "backup";
  const CommandOutcome saved = RunStele({cluster.address(0)}, {"snapshot", "save", small});
  EXPECT_NE(saved.exit_code, 0);
  EXPECT_TRUE(absl::StrContains(saved.output, "No space left")) << saved.output;
  EXPECT_FALSE(std::filesystem::exists(small));
  EXPECT_FALSE(std::filesystem::exists(small.string() + ".part"));
  const CommandOutcome restored =
      RunStele(kNobody, {"snapshot", "restore", backup, "--data-dir", disk.path() / "data"});
  EXPECT_NE(restored.exit_code, 0);
  EXPECT_TRUE(absl::StrContains(restored.output, "No space left")) << restored.output;
  EXPECT_FALSE(std::filesystem::exists(disk.path() / "data"));
}

// One member with some MiB, that sends a backup slowly.
class BackupFaultsTest : public ::testing::Test {
 protected:
  BackupFaultsTest() : cluster_({.members = 1, .flags = {"--backup-bandwidth", "4000000"}}) {
    PutValues(cluster_);
    backup_ = cluster_.directory() / "backup";
    part_ = backup_.string() + ".part";
  }

  std::vector<std::string> endpoints() const { return {cluster_.address(0)}; }
  void Save() { Stele(endpoints(), {"snapshot", "save", backup_}); }
  std::vector<std::string> RestoreWords(const std::filesystem::path& data_dir) const {
    const std::vector<std::string> told = cluster_.Arguments(0);
    return {"snapshot",
            "restore",
            "--bump-revision=0",
            backup_,
            "--data-dir",
            data_dir,
            "--name",
            ValueOf(told, "--name"),
            "--initial-cluster",
            ValueOf(told, "--initial-cluster"),
            "--initial-advertise-peer-urls",
            cluster_.peer_url(0),
            "--initial-cluster-token",
            ValueOf(told, "--initial-cluster-token")};
  }
  void ExpectGood() {
    EXPECT_EQ(RunStele(kNobody, {"snapshot", "status", backup_}).exit_code, 0);
    EXPECT_FALSE(std::filesystem::exists(part_));
    EXPECT_EQ(std::filesystem::status(backup_).permissions(),
              std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  }

  Cluster cluster_;
  std::filesystem::path backup_;
  std::filesystem::path part_;
};

TEST_F(BackupFaultsTest, AStreamThatBreaksOffStartsOver) {
  CommandOutcome outcome;
  std::thread saver([&] { outcome = RunStele(endpoints(), {"snapshot", "save", backup_}); });
  EXPECT_TRUE(WaitFor(kPatience, [&] { return SizeOf(part_) > kValueBytes; }));
  EXPECT_FALSE(std::filesystem::exists(backup_));
  cluster_.Kill(0);
  cluster_.Restart(0);
  saver.join();
  EXPECT_EQ(outcome.exit_code, 0) << outcome.output;
  EXPECT_TRUE(absl::StrContains(outcome.output, "starting over")) << outcome.output;
  ExpectGood();
}

TEST_F(BackupFaultsTest, AServerThatDoesNotComeBackLeavesNothing) {
  CommandOutcome outcome;
  std::thread saver([&] { outcome = RunStele(endpoints(), {"snapshot", "save", backup_}); });
  EXPECT_TRUE(WaitFor(kPatience, [&] { return SizeOf(part_) > kValueBytes; }));
  cluster_.Kill(0);
  saver.join();
  EXPECT_NE(outcome.exit_code, 0) << outcome.output;
  EXPECT_FALSE(std::filesystem::exists(backup_));
  EXPECT_FALSE(std::filesystem::exists(part_));
}

TEST_F(BackupFaultsTest, ASaveThatIsKilledLeavesAPartThatIsRefused) {
  {
    ServerProcess saver(CommandLineBinary(),
                        {"--endpoints", cluster_.address(0), "snapshot", "save", backup_},
                        cluster_.directory() / "save.log");
    EXPECT_TRUE(WaitFor(kPatience, [&] { return SizeOf(part_) > kValueBytes; }));
    saver.Signal(SIGKILL);
    EXPECT_TRUE(saver.WaitForExit(kPatience).has_value());
  }
  EXPECT_FALSE(std::filesystem::exists(backup_));
  EXPECT_NE(RunStele(kNobody, {"snapshot", "status", part_}).exit_code, 0);
  Save();
  ExpectGood();
}

TEST_F(BackupFaultsTest, ARestoreThatIsKilledIsNoMemberOrAWholeOne) {
  Save();
  cluster_.Kill(0);
  const std::filesystem::path data_dir = cluster_.directory() / "restored";
  std::mt19937_64 random(11);
  int whole = 0;
  for (int i = 0; i < Scaled(12); ++i) {
    std::filesystem::remove_all(data_dir);
    {
      ServerProcess restore(CommandLineBinary(), RestoreWords(data_dir),
                            cluster_.directory() / "restore.log");
      // Any moment will do; the fault is in nobody's step but in time.
      restore.WaitForExit(absl::Milliseconds(static_cast<int>(random() % 150)));
      restore.Signal(SIGKILL);
      EXPECT_TRUE(restore.WaitForExit(kPatience).has_value());
    }
    std::vector<std::string> arguments = cluster_.Arguments(0);
    *(std::ranges::find(arguments, "--data-dir") + 1) = data_dir;
    if (!std::filesystem::exists(data_dir / "restoring") &&
        !std::filesystem::exists(data_dir / "member") &&
        !std::filesystem::exists(data_dir / "renewed")) {
      Stele(kNobody, RestoreWords(data_dir));  // it had not begun
    } else if (std::filesystem::exists(data_dir / "restoring")) {
      ServerProcess server(ServerBinary(), arguments, cluster_.directory() / "refused.log");
      EXPECT_EQ(server.WaitForExit(kPatience), 1);
      EXPECT_TRUE(absl::StrContains(server.Output(), "was not finished")) << server.Output();
      Stele(kNobody, RestoreWords(data_dir));
    } else {
      ++whole;
    }
    ServerProcess server(ServerBinary(), arguments, cluster_.directory() / "restored.log");
    cluster_.WaitUntilServing(0, server);
    etcdserverpb::RangeRequest range;
    range.set_key(absl::StrCat("k", kValues - 1));
    const auto reply = cluster_.client(0).Range(range, kPatience);
    ASSERT_TRUE(reply.ok()) << reply.status();
    EXPECT_EQ(reply->header().revision(), 1 + kValues);
    EXPECT_EQ(reply->kvs_size(), 1);
  }
  std::cout << whole << " of " << Scaled(12) << " were whole when they were killed\n";
}

TEST_F(BackupFaultsTest, ADamagedBackupIsRefused) {
  Save();
  std::string bytes = ReadFile(backup_);
  std::mt19937_64 random(3);
  const std::filesystem::path data_dir = cluster_.directory() / "restored";
  for (int i = 0; i < 5; ++i) {
    const std::size_t at = random() % bytes.size();
    bytes[at] = static_cast<char>(~bytes[at]);
    std::ofstream(backup_, std::ios::binary) << bytes;
    EXPECT_NE(RunStele(kNobody, {"snapshot", "status", backup_}).exit_code, 0) << at;
    EXPECT_NE(RunStele(kNobody, RestoreWords(data_dir)).exit_code, 0) << at;
    EXPECT_FALSE(std::filesystem::exists(data_dir));
    bytes[at] = static_cast<char>(~bytes[at]);
  }
  std::filesystem::resize_file(backup_, bytes.size() / 2);
  EXPECT_NE(RunStele(kNobody, RestoreWords(data_dir)).exit_code, 0);
  EXPECT_FALSE(std::filesystem::exists(data_dir));
}

}  // namespace
}  // namespace stele::process
