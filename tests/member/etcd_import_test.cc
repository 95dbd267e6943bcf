// Reading a data directory of etcd, and the records of an import.
#include <map>
#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/etcd_dir.h"
#include "src/storage/member/import_record.h"
#include "src/storage/mvcc/key_codec.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/etcd/bolt_pages.h"
#include "tests/storage/etcd/etcd_wal_builder.h"

namespace stele::server {
namespace {

constexpr char kEtcdDir[] = "/stele-import-test";  // not on the real disk

class EtcdDirTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(MakeDirs(&fs_, paths_.snap).ok() && MakeDirs(&fs_, paths_.wal).ok());
    AddMember(1, 1);
    log_.Entry(2, 2).State(2, 1);
  }
  void AddMember(std::uint64_t index, std::uint64_t id) {
    etcdfilespb::ConfChange change;
    change.set_member_id(id);
    change.set_member_json(absl::StrCat(R"({"peerURLs":["http://m:)", id, R"("]})"));
    log_.Entry(2, index, change.SerializeAsString(), etcdfilespb::Entry::CONF_CHANGE);
  }
  void WriteDatabase(const std::string& name, std::uint64_t applied_index) {
    std::string index;
    storage::AppendBigEndian64(applied_index, &index);
    buckets_["meta"]["consistent_index"] = index;
    storage::WriteWholeFile(&fs_, paths_.snap + name, storage::MakeBoltFile(buckets_));
  }
  absl::StatusOr<EtcdDir> Read(std::uint64_t applied_index) {
    WriteDatabase("/db", applied_index);
    storage::WriteWholeFile(&fs_, paths_.wal + storage::EtcdWalBuilder::kFirstFile, log_.bytes());
    return ReadEtcdDir(&fs_, paths_);
  }

  sim::SimFileSystem fs_{1};
  const EtcdPaths paths_ = EtcdPaths::Of(kEtcdDir, "");
  storage::EtcdWalBuilder log_;
  std::map<std::string, storage::BoltRecords> buckets_;
};

TEST_F(EtcdDirTest, TheWalMustReachTheDatabase) {
  EXPECT_EQ(Read(2)->commit_index, 2U);
  EXPECT_TRUE(absl::IsDataLoss(Read(3).status()));
}

TEST_F(EtcdDirTest, AMembershipChangeCountsOnceItIsKnownToBeCommitted) {
  AddMember(3, 2);
  EXPECT_TRUE(Read(2)->is_changing_members);
  EXPECT_FALSE(Read(3)->is_changing_members);
  log_.State(2, 3);
  EXPECT_FALSE(Read(2)->is_changing_members);
  EXPECT_EQ(Read(2)->log.members_size(), 2);
}

TEST_F(EtcdDirTest, ADatabaseFromTheLeaderIsUsedBeforeEtcdHasInstalledIt) {
  log_.Snapshot(3, 16).State(3, 16);
  EXPECT_TRUE(absl::IsDataLoss(Read(16).status())) << "the members are unknown";
  etcdfilespb::Snapshot snapshot;
  snapshot.set_v2_store_json(R"({"Root":{"Children":{"0":{"Children":{"members":{"Children":{
      "1":{"Children":{"raftAttributes":{"Value":"{}"}}}}}}}}}})");
  etcdfilespb::SnapshotFile file;
  file.set_snapshot(snapshot.SerializeAsString());
  file.set_crc(storage::wal::Crc32c(file.snapshot()));
  storage::WriteWholeFile(&fs_, paths_.snap + "/0000000000000003-0000000000000010.snap",
                          file.SerializeAsString());
  EXPECT_TRUE(absl::IsDataLoss(Read(2).status()));
  WriteDatabase("/0000000000000010.snap.db", 16);
  EXPECT_EQ(Read(2).value().applied_index, 16U);
}

TEST_F(EtcdDirTest, ARecordThatIsAppendedToTheWalIsNoticed) {
  const stelepb::EtcdFingerprint then = Read(2)->fingerprint;
  EXPECT_FALSE(HasEtcdRunSince(&fs_, paths_, then));
  log_.State(3, 2);
  ASSERT_TRUE(Read(2).ok());
  EXPECT_TRUE(HasEtcdRunSince(&fs_, paths_, then));
}

// A member of etcd 3.8 whose WAL no longer has the entries that added the members.
class NewerEtcdDirTest : public EtcdDirTest {
 protected:
  void SetUp() override {
    EtcdDirTest::SetUp();
    buckets_["meta"] = {{"storageVersion", "3.8.0"}, {"term", "3"}};
    buckets_["members"] = {
        {"1", R"({"id":1,"peerURLs":["http://m:1"],"name":"one","clientURLs":["http://c:1"]})"},
        {"1f", R"({"id":31,"peerURLs":["http://m:31"],"isLearner":true})"}};
    buckets_["members_removed"] = {{"ff", "removed"}};
    log_.Snapshot(3, 16, {1}).State(3, 16);
  }
  void Change(std::uint64_t index, etcdfilespb::ConfChange::Type type, std::uint64_t id,
              const std::string& json = "") {
    etcdfilespb::ConfChange change;
    change.set_type(type);
    change.set_member_id(id);
    change.set_member_json(json);
    log_.Entry(3, index, change.SerializeAsString(), etcdfilespb::Entry::CONF_CHANGE);
  }
  // The IDs, with "?" behind a learner's; or the error.
  std::string Members(std::uint64_t applied_index) {
    const absl::StatusOr<EtcdDir> dir = Read(applied_index);
    if (!dir.ok()) return dir.status().ToString();
    std::string text;
    for (const stelepb::MemberRecord& member : dir->log.members()) {
      absl::StrAppend(&text, member.id(), member.is_learner() ? "? " : " ");
    }
    return text;
  }
  bool IsRefused(std::uint64_t applied_index, const char* cause) {
    return Members(applied_index).find(cause) != std::string::npos;
  }
};

TEST_F(NewerEtcdDirTest, TheMembersComeFromTheDatabase) {
  for (const char* version : {"3.6.0", "3.7.0", "3.8.0"}) {
    buckets_["meta"]["storageVersion"] = version;
    ASSERT_EQ(Members(16), "1 31? ");
  }
  const stelepb::EtcdLog log = Read(16)->log;
  const stelepb::MemberRecord& one = log.members(0);
  EXPECT_EQ(one.name() + " " + one.peer_urls(0) + " " + one.client_urls(0),
            "one http://m:1 http://c:1");
  ASSERT_EQ(log.removed_size(), 1);
  EXPECT_EQ(log.removed(0), 255U);
}

TEST_F(NewerEtcdDirTest, OnlyChangesThatTheDatabaseLacksAreApplied) {
  using etcdfilespb::ConfChange;
  // etcd has rejected the first as one learner too many.
  Change(17, ConfChange::ADD_LEARNER, 2, R"({"peerURLs":["b"],"isLearner":true})");
  Change(18, ConfChange::ADD, 31, R"({"isPromote":true})");
  ASSERT_EQ(Members(17), "1 31 ");
  EXPECT_TRUE(Read(17)->is_changing_members);
  log_.State(3, 18);
  EXPECT_FALSE(Read(17)->is_changing_members);
}

TEST_F(NewerEtcdDirTest, ADatabaseFromTheLeaderNeedsNoSnapFile) {
  EXPECT_TRUE(IsRefused(2, "before etcd's snapshot of entry 16"));
  WriteDatabase("/0000000000000010.snap.db", 16);
  buckets_.clear();  // the member has just joined
  EXPECT_EQ(Members(0), "1 31? ");
}

TEST_F(NewerEtcdDirTest, TheDatabaseOfAnOlderEtcdIsNotTrustedWithTheMembers) {
  buckets_["cluster"]["clusterVersion"] = "3.5.0";
  buckets_["meta"]["storageVersion"] = "3.5.0";
  EXPECT_TRUE(IsRefused(16, "newest .snap file"));
  buckets_["meta"].erase("storageVersion");
  EXPECT_TRUE(IsRefused(16, "newest .snap file"));
}

TEST_F(NewerEtcdDirTest, AClusterWithAMemberThatNeverStartedHasNoStorageVersion) {
  buckets_["cluster"]["clusterVersion"] = "3.0.0";
  buckets_["meta"].erase("storageVersion");
  EXPECT_EQ(Members(16), "1 31? ");
  buckets_["meta"].erase("term");  // as in 3.4
  EXPECT_TRUE(IsRefused(16, "newest .snap file"));
}

TEST_F(NewerEtcdDirTest, TheDatabaseMustHaveRaftsVoters) {
  log_.Entry(3, 17).State(3, 17).Snapshot(3, 17, {1, 31});
  EXPECT_TRUE(IsRefused(17, "whether member 1f is a voter"));
  buckets_["members"]["1f"] = R"({"peerURLs":["http://m:31"]})";
  EXPECT_EQ(Members(17), "1 31 ");
  buckets_["members"]["a"] = R"({"peerURLs":["b"]})";
  EXPECT_TRUE(IsRefused(17, "whether member a is a voter"));
  Change(18, etcdfilespb::ConfChange::ADD, 10, R"({"peerURLs":["b"]})");
  EXPECT_EQ(Members(18), "1 10 31 ");
  Change(19, etcdfilespb::ConfChange::REMOVE, 31);
  buckets_["members"].erase("1f");
  EXPECT_EQ(Members(19), "1 10 ");
}

TEST_F(NewerEtcdDirTest, AnUnknownVersionIsNamedWhateverTheWalHas) {
  log_.Record(6, "of a later release");
  buckets_["meta"]["storageVersion"] = "3.10.0";
  EXPECT_TRUE(IsRefused(16, "storage version of etcd 3.10"));
  buckets_["meta"]["storageVersion"] = "4.0.0";
  EXPECT_TRUE(IsRefused(16, "storage version of etcd 4.0"));
}

TEST_F(NewerEtcdDirTest, CorruptRecordsAreRefused) {
  buckets_["members_removed"]["x"] = "removed";
  EXPECT_TRUE(IsRefused(16, "corrupt: a removed member"));
  buckets_.erase("members_removed");
  buckets_["members"]["1"] = "{";
  EXPECT_TRUE(IsRefused(16, "corrupt: a member"));
  buckets_.erase("members");
  EXPECT_TRUE(IsRefused(16, "corrupt: no members"));
  buckets_["meta"]["storageVersion"] = "3";
  EXPECT_TRUE(IsRefused(16, "corrupt: the storage version"));
}

TEST_F(EtcdDirTest, TheRequestThatTestsADowngradeChangesNothing) {
  log_.Entry(2, 3, std::string("\xe2\xea\x04\x00", 4));  // the empty field 9900
  EXPECT_EQ(Read(2).status(), absl::OkStatus());
}

// These bytes are on the disks of users.
TEST(ImportRecordTest, GoldenFormats) {
  sim::SimFileSystem fs(1);
  ASSERT_TRUE(fs.CreateDir("/d").ok());
  const std::string golden =
      "stele etcd import 1\n734d3418\x08\x01\x10\x02\x1a\x01w\x20\x04\x28\x05";
  storage::WriteWholeFile(&fs, "/d/etcd-import", golden);
  const stelepb::EtcdFingerprint read = ReadImportRecord(&fs, "/d").value();
  EXPECT_EQ(read.ShortDebugString(),
            "transaction: 1 database_bytes: 2 wal_file: \"w\" wal_end: 4 wal_crc: 5");
  ASSERT_TRUE(WriteImportRecord(&fs, "/d", read).ok());
  EXPECT_EQ(fs.ReadAll("/d/etcd-import").value(), golden);
  for (std::size_t i = 0; i < golden.size(); ++i) {
    std::string changed = golden;
    ++changed[i];
    for (const std::string& bytes : {changed, golden.substr(0, i)}) {
      storage::WriteWholeFile(&fs, "/d/etcd-import", bytes);
      EXPECT_TRUE(absl::IsDataLoss(ReadImportRecord(&fs, "/d").status())) << i;
    }
  }
  storage::WriteWholeFile(&fs, "/d/etcd-import", "stele etcd import 2\n9a47a8f4");
  EXPECT_TRUE(absl::IsUnimplemented(ReadImportRecord(&fs, "/d").status()));

  const std::string salt = " etcd import 1 18446744073709551615 2 3 4";
  const stelepb::ImportOrigin origin = ImportOfSalt(salt).value_or(stelepb::ImportOrigin());
  EXPECT_EQ(origin.ShortDebugString(),
            "history_id: 18446744073709551615 last_term: 2 last_index: 3 term: 4");
  EXPECT_EQ(SaltOfImport(origin), salt);
  EXPECT_FALSE(ImportOfSalt(" etcd import 1 1 2 3") || ImportOfSalt(" forced 00"));
}

}  // namespace
}  // namespace stele::server
