// The trees of bbolt's files in all shapes, and damaged. Files that etcd itself has made:
// tests/process/cluster/from_etcd_test.py.
#include "src/storage/etcd/bolt_file.h"

#include <gtest/gtest.h>

#include <span>

#include "absl/strings/str_format.h"
#include "src/storage/wal/fixed_codec.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/etcd/bolt_pages.h"

namespace stele::storage {
namespace {

constexpr char kPath[] = "/db";

class BoltFileTest : public ::testing::Test {
 protected:
  void Write(const std::string& bytes) {
    if (fs_.Exists(kPath)) {
      ASSERT_TRUE(fs_.Remove(kPath).ok());
    }
    ASSERT_TRUE((*fs_.OpenForWrite(kPath))->WriteAt(0, std::as_bytes(std::span(bytes))).ok());
  }
  // The first failure, or everything.
  absl::StatusOr<std::map<std::string, BoltRecords>> ReadAll() {
    const absl::StatusOr<BoltFile> file = BoltFile::Open(&fs_, kPath);
    if (!file.ok()) return file.status();
    std::map<std::string, BoltRecords> buckets;
    for (const auto& [name, record] : file->buckets()) {
      BoltRecords& records = buckets[name];
      const auto add = [&records](std::string_view key, std::string_view value) {
        const bool is_greater = records.empty() || records.rbegin()->first < key;
        if (!is_greater) return absl::DataLossError("out of order");
        records.emplace(key, value);
        return absl::OkStatus();
      };
      if (absl::Status read = file->ForEach(name, add); !read.ok()) return read;
    }
    return buckets;
  }

  sim::SimFileSystem fs_{1};
};

std::map<std::string, BoltRecords> SomeBuckets(int records) {
  std::map<std::string, BoltRecords> buckets{{"empty", {}}, {"small", {{"a", "1"}, {"b", ""}}}};
  for (int i = 0; i < records; ++i) {
    buckets["large"][absl::StrFormat("%05d", i)] = std::string(static_cast<std::size_t>(i), 'x');
  }
  return buckets;
}

TEST_F(BoltFileTest, ReadsTreesOfAllShapes) {
  for (const std::size_t page_size : {1024U, 4096U, 65536U}) {
    for (const std::size_t elements_max : {2U, 7U, 100U}) {
      const auto buckets = SomeBuckets(300);
      Write(MakeBoltFile(buckets, {page_size, elements_max, 2}));
      const auto read = ReadAll();
      ASSERT_TRUE(read.ok()) << read.status();
      EXPECT_EQ(*read, buckets) << page_size << " " << elements_max;
    }
  }
  EXPECT_TRUE(BoltFile::IsAt(&fs_, kPath));
  EXPECT_EQ(BoltFile::Open(&fs_, kPath)->size(), *fs_.FileSize(kPath));
  Write("something else that is long enough for it");
  EXPECT_FALSE(BoltFile::IsAt(&fs_, kPath));
}

TEST_F(BoltFileTest, OneHeadIsEnough) {
  const std::string whole = MakeBoltFile(SomeBuckets(10));
  for (const std::size_t damaged : {20U, 1024U + 20U}) {
    std::string bytes = whole;
    bytes[damaged] = '!';
    Write(bytes);
    EXPECT_TRUE(ReadAll().ok());
  }
  std::string bytes = whole;
  bytes[20] = bytes[1024 + 20] = '!';
  Write(bytes);
  EXPECT_TRUE(absl::IsDataLoss(ReadAll().status()));
}

TEST_F(BoltFileTest, DamageIsNoMoreThanAnError) {
  const std::string whole = MakeBoltFile(SomeBuckets(20), {1024, 3, 2});
  for (std::size_t i = 0; i < whole.size(); ++i) {
    for (const char change : {'\x01', '\x80', '\xff'}) {
      std::string bytes = whole;
      bytes[i] = static_cast<char>(bytes[i] ^ change);
      Write(bytes);
      const absl::Status read = ReadAll().status();
      EXPECT_TRUE(read.ok() || absl::IsDataLoss(read)) << i << ": " << read;
    }
  }
  for (std::size_t size = 0; size < whole.size(); size += 100) {
    Write(whole.substr(0, size));
    EXPECT_TRUE(absl::IsDataLoss(ReadAll().status())) << size;
  }
}

TEST_F(BoltFileTest, PagesThatLeadBackEndTheWalk) {
  std::string bytes = MakeBoltFile(SomeBuckets(20), {1024, 3, 2});
  // The branch pages are behind those below them: let each lead to itself.
  for (std::uint64_t page = 3; page < bytes.size() / 1024; ++page) {
    char* const at = &bytes[page * 1024];
    if (wal::LoadAt<std::uint16_t>(at + 8) == 1) wal::StoreAt(at + 16 + 8, page);
  }
  Write(bytes);
  const absl::Status read = ReadAll().status();
  EXPECT_TRUE(absl::IsDataLoss(read)) << read;
}

}  // namespace
}  // namespace stele::storage
