#include "src/storage/member/boot_record.h"

#include <unistd.h>

#include <filesystem>
#include <string>

#include "fmt/format.h"
#include "gtest/gtest.h"
#include "src/storage/posix_file_system.h"
#include "src/storage/wal/crc32c.h"
#include "tests/paths.h"

namespace stele::server {
namespace {

class BootRecordTest : public ::testing::Test {
 protected:
  BootRecordTest() : dir_(::testing::TempDir() + "/boot_record_" + std::to_string(::getpid())) {
    std::filesystem::remove_all(dir_);
    std::filesystem::create_directories(dir_);
  }
  ~BootRecordTest() override { std::filesystem::remove_all(dir_); }

  storage::PosixFileSystem fs_;
  const std::string dir_;
};

stelepb::BootRecord Sample() {
  stelepb::BootRecord record;
  record.set_cluster_id(7);
  record.set_member_id(8);
  record.set_epoch(9);
  record.set_log_segment(2);
  record.set_log_offset(4096);
  return record;
}

TEST_F(BootRecordTest, ComesBackAsWritten) {
  absl::StatusOr<std::optional<stelepb::BootRecord>> none = ReadBootRecord(&fs_, dir_);
  ASSERT_TRUE(none.ok()) << none.status();
  EXPECT_FALSE(none->has_value());
  ASSERT_TRUE(WriteBootRecord(&fs_, dir_, Sample()).ok());
  absl::StatusOr<std::optional<stelepb::BootRecord>> some = ReadBootRecord(&fs_, dir_);
  ASSERT_TRUE(some.ok()) << some.status();
  ASSERT_TRUE(some->has_value());
  EXPECT_EQ((*some)->SerializeAsString(), Sample().SerializeAsString());
}

// The data directories in tests/process/cluster/golden_data are those of a member alone, which
// never sets these fields. A member that misread them could vote with an older copy of its data.
TEST_F(BootRecordTest, TheGoldenRecordOfAnOutdatedMemberIsReadAndWrittenUnchanged) {
  const std::string golden = SourcePath("/tests/member/golden/boot_of_outdated_member");
  std::filesystem::copy_file(golden, dir_ + "/boot");
  const auto read = ReadBootRecord(&fs_, dir_);
  ASSERT_TRUE(read.ok() && read->has_value()) << read.status();
  const stelepb::BootRecord& record = **read;
  EXPECT_EQ(record.unadmitted_starts(), 3U);
  EXPECT_EQ(record.outdated(), "an older copy");
  EXPECT_EQ(record.vote_floor().term(), 12U);
  EXPECT_EQ(record.vote_floor().last_term(), 11U);
  EXPECT_EQ(record.vote_floor().last_index(), 100U);
  ASSERT_TRUE(WriteBootRecord(&fs_, dir_, record).ok());
  EXPECT_EQ(*fs_.ReadAll(dir_ + "/boot"), *fs_.ReadAll(golden));
}

TEST_F(BootRecordTest, EveryFlippedBitAndEveryShorterFileIsNoticed) {
  ASSERT_TRUE(WriteBootRecord(&fs_, dir_, Sample()).ok());
  const std::string good = *fs_.ReadAll(dir_ + "/boot");
  const auto expect_damage = [&](const std::string& bytes) {
    std::filesystem::remove(dir_ + "/boot");
    auto file = *fs_.OpenForWrite(dir_ + "/boot");
    ASSERT_TRUE(file->WriteAt(0, std::as_bytes(std::span(bytes))).ok());
    const auto read = ReadBootRecord(&fs_, dir_);
    EXPECT_TRUE(absl::IsDataLoss(read.status())) << read.status();
  };
  for (std::size_t bit = 0; bit < 8 * good.size(); ++bit) {
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    expect_damage(bad);
  }
  for (std::size_t size = 0; size < good.size(); ++size) expect_damage(good.substr(0, size));
}

// Being newer is no damage, which would have the member replaced.
TEST_F(BootRecordTest, ALaterFormatIsRefusedByItsVersion) {
  const std::string line = "stele boot record 12\n";
  const std::string record = "anything";
  const std::string bytes =
      line + fmt::format("{:08x}", storage::wal::Crc32c(line + record)) + record;
  auto file = *fs_.OpenForWrite(dir_ + "/boot");
  ASSERT_TRUE(file->WriteAt(0, std::as_bytes(std::span(bytes))).ok());
  const absl::Status status = ReadBootRecord(&fs_, dir_).status();
  EXPECT_TRUE(absl::IsUnimplemented(status)) << status;
  EXPECT_EQ(std::string(status.message()),
            dir_ + "/boot has format version 12; this program knows only version 1");
}

}  // namespace
}  // namespace stele::server
