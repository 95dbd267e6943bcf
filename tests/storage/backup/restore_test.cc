// Members made of a backup.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "src/storage/engine/rocks_engine.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/restore_backup.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/posix_file_system.h"
#include "src/storage/wal/log_store.h"
#include "tests/storage/backup/test_directory.h"

namespace stele::server {
namespace {

using storage::GoldenBackup;
using storage::ReadBytes;
using storage::TestDirectory;

class RestoreTest : public ::testing::Test {
 protected:
  RestoreRequest Request(const std::string& name) const {
    RestoreRequest request;
    request.backup = GoldenBackup();
    request.data_dir = directory_.Path(name);
    request.members =
        *ParseInitialCluster("m1=http://127.0.0.1:1,m2=http://127.0.0.1:2,m3=http://127.0.0.1:3");
    request.name = name;
    request.token = "token";
    return request;
  }
  absl::StatusOr<RestoredMember> Restore(const RestoreRequest& request) {
    LocalDisk disk(&fs_);
    return RestoreBackup(&disk, request, [](std::uint64_t) {});
  }
  std::string Damaged() {
    std::string bytes = ReadBytes(GoldenBackup());
    bytes[bytes.size() - 100] = static_cast<char>(~bytes[bytes.size() - 100]);
    return directory_.Write("damaged", bytes);
  }

  const TestDirectory directory_;
  storage::PosixFileSystem fs_;
};

// Runs `look` with what a restored store holds.
void LookInto(const std::string& data_dir,
              const std::function<void(const storage::StateMachine&)>& look) {
  const auto engine = storage::OpenRocksEngine(data_dir + "/member/store/store-0", {});
  ASSERT_TRUE(engine.ok()) << engine.status();
  const auto machine = storage::StateMachine::Open(engine->get(), {});
  ASSERT_TRUE(machine.ok()) << machine.status();
  look(**machine);
}

TEST_F(RestoreTest, MembersOfOneBackupAreOneNewCluster) {
  const auto first = Restore(Request("m1"));
  const auto second = Restore(Request("m2"));
  ASSERT_TRUE(first.ok() && second.ok()) << first.status() << second.status();
  EXPECT_EQ(first->identity.cluster_id, second->identity.cluster_id);
  EXPECT_NE(first->identity.self, second->identity.self);
  EXPECT_EQ(first->revision, 11);
  const BootstrapPlan plain = PlanFounding(Request("m1").members, "m1", "token", "");
  EXPECT_NE(first->identity.cluster_id, plain.identity.cluster_id);
  for (const stelepb::MemberRecord& member : plain.members) {
    EXPECT_NE(member.id(), first->identity.self.value);
  }
  LookInto(directory_.Path("m1"), [&](const storage::StateMachine& machine) {
    const auto view = machine.View();
    EXPECT_EQ(view->current_revision(), 11);
    ASSERT_EQ(view->Members().size(), 3U);
    EXPECT_EQ(view->Founders().size(), 3U);
    EXPECT_TRUE(view->RemovedMembers().empty());
    for (const stelepb::MemberRecord& member : view->Members()) {
      EXPECT_EQ(member.boot_epoch(), 0U);
      EXPECT_EQ(member.client_urls_size(), 0);
    }
    const auto log = storage::LogStore::Open(&fs_, directory_.Path("m1/member/wal"), {});
    ASSERT_TRUE(log.ok()) << log.status();
    EXPECT_EQ((*log)->identity().cluster_id, first->identity.cluster_id);
    EXPECT_EQ((*log)->last_index(), machine.applied_index());
    EXPECT_EQ((*log)->base_conf_state().voters.size(), 3U);
  });
  const auto boot = ReadBootRecord(&fs_, directory_.Path("m1/member"));
  ASSERT_TRUE(boot.ok() && boot->has_value());
  EXPECT_EQ((*boot)->member_id(), first->identity.self.value);
}

TEST_F(RestoreTest, AnotherTokenBumpOrBackupIsAnotherCluster) {
  RestoreRequest request = Request("m1");
  const auto first = Restore(request);
  request.data_dir = directory_.Path("other token");
  request.token = "other";
  const auto other_token = Restore(request);
  request = Request("m1");
  request.data_dir = directory_.Path("bumped");
  request.jump = {1000, true};
  const auto bumped = Restore(request);
  ASSERT_TRUE(first.ok() && other_token.ok() && bumped.ok()) << bumped.status();
  EXPECT_NE(first->identity.cluster_id, other_token->identity.cluster_id);
  EXPECT_NE(first->identity.cluster_id, bumped->identity.cluster_id);
  LookInto(directory_.Path("bumped"), [](const storage::StateMachine& machine) {
    EXPECT_EQ(machine.View()->current_revision(), 1011);
    EXPECT_EQ(machine.View()->compact_revision(), 1011);
    etcdserverpb::RangeRequest range;
    range.set_key("a");
    etcdserverpb::RangeResponse response;
    ASSERT_EQ(machine.View()->Range(range, &response), absl::OkStatus());
    ASSERT_EQ(response.kvs_size(), 1);
    EXPECT_EQ(response.kvs(0).value(), "10");
    range.set_revision(11);
    EXPECT_TRUE(absl::IsOutOfRange(machine.View()->Range(range, &response)));
  });
}

TEST_F(RestoreTest, AUsedDirectoryIsRefusedAndLeftAlone) {
  std::filesystem::create_directory(directory_.Path("m1"));
  directory_.Write("m1/something", "mine");
  const auto refused = Restore(Request("m1"));
  EXPECT_TRUE(absl::IsFailedPrecondition(refused.status())) << refused.status();
  EXPECT_EQ(ReadBytes(directory_.Path("m1/something")), "mine");
  EXPECT_EQ(fs_.List(directory_.Path("m1"))->size(), 1U);
  ASSERT_TRUE(Restore(Request("m2")).ok());
  EXPECT_FALSE(Restore(Request("m2")).ok()) << "restored twice";
}

TEST_F(RestoreTest, AnEmptyDirectoryAndABrokenRestoreAreOverwritten) {
  std::filesystem::create_directories(directory_.Path("m1/restoring/store"));
  directory_.Write("m1/restoring/store/half", "of a table");
  // Nobody starts with that.
  const auto opened = DataDir::Open(&fs_, directory_.Path("m1"));
  EXPECT_TRUE(absl::IsFailedPrecondition(opened.status())) << opened.status();
  ASSERT_TRUE(Restore(Request("m1")).ok());
  EXPECT_FALSE(fs_.Exists(directory_.Path("m1/restoring")));
  EXPECT_TRUE(DataDir::Open(&fs_, directory_.Path("m1")).ok());
}

TEST_F(RestoreTest, DamageLeavesNothing) {
  RestoreRequest request = Request("m1");
  request.backup = Damaged();
  const auto refused = Restore(request);
  EXPECT_TRUE(absl::IsDataLoss(refused.status())) << refused.status();
  EXPECT_FALSE(fs_.Exists(directory_.Path("m1")));
  std::filesystem::create_directory(directory_.Path("m1"));
  EXPECT_FALSE(Restore(request).ok());
  EXPECT_FALSE(fs_.Exists(directory_.Path("m1/member")));
  EXPECT_FALSE(fs_.Exists(directory_.Path("m1/restoring")));
}

TEST_F(RestoreTest, AMissingHashIsAllowedIfAsked) {
  const std::string bytes = ReadBytes(GoldenBackup());
  RestoreRequest request = Request("m1");
  request.backup = directory_.Write("no hash", bytes.substr(0, bytes.size() - 32));
  EXPECT_FALSE(Restore(request).ok());
  request.check_hash = false;
  EXPECT_TRUE(Restore(request).ok());
}

// As a crash between the two renames of --force-new-cluster leaves it.
TEST_F(RestoreTest, ARenewalThatACrashInterruptedIsFinished) {
  ASSERT_TRUE(Restore(Request("m1")).ok());
  const std::string dir = directory_.Path("m1");
  std::filesystem::rename(dir + "/member", dir + "/renewed");
  ASSERT_TRUE(DataDir::Open(&fs_, dir).ok());
  EXPECT_TRUE(fs_.Exists(dir + "/member/boot"));
  EXPECT_FALSE(fs_.Exists(dir + "/renewed"));
  // And with the former data still in its place.
  std::filesystem::copy(dir + "/member", dir + "/renewed",
                        std::filesystem::copy_options::recursive);
  std::filesystem::create_directories(dir + "/former/older");
  directory_.Write("m1/member/mark", "former");
  ASSERT_TRUE(DataDir::Open(&fs_, dir).ok());
  EXPECT_TRUE(fs_.Exists(dir + "/former/mark"));
  EXPECT_FALSE(fs_.Exists(dir + "/former/older"));
  EXPECT_TRUE(fs_.Exists(dir + "/former-1/older"));
  EXPECT_TRUE(fs_.Exists(dir + "/member/boot"));
  EXPECT_FALSE(fs_.Exists(dir + "/member/mark"));
}

TEST(RevisionJumpTest, EachRestoreIsAboveTheOneSomeSecondsBefore) {
  constexpr std::int64_t kNowMs = 1'800'000'000'000;
  const auto restored = [](std::int64_t newest, std::int64_t unix_ms) {
    return 5 + storage::JumpOfOneMember(storage::JumpAbove(5, newest), 5, unix_ms).by;
  };
  const std::int64_t first = restored(5, kNowMs);
  const std::int64_t second = restored(first + 10, kNowMs + 3000);
  EXPECT_GT(second, first + 10);
  EXPECT_GT(restored(first + 10, kNowMs + 6000), second + 10);
  EXPECT_GT(restored(5, kNowMs + 6000), second + 10);
  EXPECT_GT(restored(first + 10, /*unix_ms=*/0), first + 10);
}

}  // namespace
}  // namespace stele::server
