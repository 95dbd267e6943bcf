#include "src/storage/etcd/etcd_wal.h"

#include <string>

#include "gtest/gtest.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/etcd/etcd_wal_builder.h"

namespace stele::storage {
namespace {

class EtcdWalTest : public ::testing::Test {
 protected:
  // "FIRST..LAST@TERM", or the code of the error.
  std::string Describe(const std::string& bytes) {
    WriteWholeFile(&fs_, EtcdWalBuilder::kFirstFile, bytes);
    return Describe();
  }
  std::string Describe() {
    const absl::StatusOr<EtcdWal> wal = EtcdWal::Open(&fs_, "/");
    if (!wal.ok()) return absl::StatusCodeToString(wal.status().code());
    return absl::StrCat(wal->first_index(), "..", wal->last().index.value, "@",
                        wal->last().term.value);
  }

  sim::SimFileSystem fs_{1};
  EtcdWalBuilder log_;
};

TEST_F(EtcdWalTest, AnEntryReplacesThoseAfterIt) {
  log_.Entry(1, 1).Entry(1, 2, "old").Entry(1, 3).Entry(2, 2, "new").State(3, 1);
  EXPECT_EQ(Describe(log_.bytes() + std::string(4096, '\0')), "1..2@2");
  const absl::StatusOr<EtcdWal> wal = EtcdWal::Open(&fs_, "/");
  EXPECT_EQ(wal->Read(2)->data(), "new");
  EXPECT_EQ(wal->hard_state().term(), 3U);
  EXPECT_EQ(wal->owner().cluster_id(), 9U);
  EXPECT_EQ(wal->end_offset(), log_.bytes().size());
}

TEST_F(EtcdWalTest, OwnSnapshotKeepsTheLog) {
  EXPECT_EQ(Describe(log_.Entry(1, 1).Entry(1, 2).Snapshot(1, 1).State(1, 2).bytes()), "1..2@1");
}

TEST_F(EtcdWalTest, ReceivedSnapshotReplacesTheLogOnceItIsConfirmed) {
  log_.Entry(1, 1).Entry(3, 2).Entry(3, 3).State(3, 1).Snapshot(2, 2);
  EXPECT_EQ(Describe(log_.bytes()), "1..3@3");
  EXPECT_TRUE(EtcdWal::Open(&fs_, "/")->snapshots().empty());
  EXPECT_EQ(Describe(EtcdWalBuilder(log_).State(4, 2).bytes()), "3..2@2");
  EXPECT_EQ(Describe(EtcdWalBuilder(log_).Entry(4, 3).bytes()), "3..3@4");
  // After a crash, the leader sent entries instead.
  EXPECT_EQ(Describe(log_.Entry(2, 2).Entry(4, 3).State(4, 3).bytes()), "1..3@4");
}

TEST_F(EtcdWalTest, MissingEntriesAreCorruption) {
  EXPECT_EQ(Describe(), "NOT_FOUND");
  EXPECT_EQ(Describe(EtcdWalBuilder().Entry(1, 1).Entry(1, 3).bytes()), "DATA_LOSS");
  EXPECT_EQ(Describe(EtcdWalBuilder().Entry(1, 1).State(1, 2).bytes()), "DATA_LOSS");
  EXPECT_EQ(Describe(""), "DATA_LOSS");
}

TEST_F(EtcdWalTest, FilesMustFollowEachOther) {
  const std::string names[] = {"/0000000000000004-0000000000000001.wal",
                               "/0000000000000005-0000000000000002.wal",
                               "/0000000000000006-0000000000000003.wal"};
  const std::string files[] = {log_.Entry(1, 1).Cut(), log_.Entry(1, 2).Cut(),
                               log_.Entry(1, 3).Cut()};
  for (int i = 0; i < 3; ++i) WriteWholeFile(&fs_, names[i], files[i]);
  WriteWholeFile(&fs_, "/0.tmp", "");
  EXPECT_EQ(Describe(), "1..3@1");
  WriteWholeFile(&fs_, names[1], files[1].substr(0, files[1].size() - 8));
  EXPECT_EQ(Describe(), "DATA_LOSS");
  ASSERT_TRUE(fs_.Remove(names[1]).ok());
  EXPECT_EQ(Describe(), "DATA_LOSS");
  ASSERT_TRUE(fs_.Remove(names[0]).ok());
  EXPECT_EQ(Describe(), "3..3@1");
}

TEST_F(EtcdWalTest, OnlyTheLastRecordMayBeTorn) {
  const std::size_t intact = log_.Entry(1, 1).bytes().size();
  const std::string whole = log_.Entry(1, 2, std::string(2000, 'x')).bytes();
  for (std::size_t size = intact; size < whole.size(); ++size) {
    EXPECT_EQ(Describe(whole.substr(0, size)), "1..1@1") << size;
  }
  EXPECT_EQ(Describe(whole.substr(0, 1024) + std::string(4096, '\0')), "1..1@1");
  std::string with_hole = log_.Entry(1, 3).bytes();
  with_hole.replace(512, 512, 512, '\0');
  EXPECT_EQ(Describe(with_hole), "DATA_LOSS");
}

TEST_F(EtcdWalTest, NoFlippedBitLosesAnEntry) {
  log_.Entry(1, 1, "first").Entry(1, 2, "second").Entry(1, 3, "third");
  for (std::size_t bit = 0; bit < 8 * log_.bytes().size(); ++bit) {
    std::string bytes = log_.bytes() + std::string(1024, '\0');
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8)));
    const std::string result = Describe(bytes);
    EXPECT_TRUE(result == "DATA_LOSS" || result == "1..3@1") << "bit " << bit << ": " << result;
  }
}

}  // namespace
}  // namespace stele::storage
