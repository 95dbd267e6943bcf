// The frame of a backup: every damage shows, in whatever pieces it is read.
#include "src/storage/backup/backup_format.h"

#include <gtest/gtest.h>

#include <map>

#include "absl/strings/str_cat.h"
#include "src/storage/backup/backup_reader.h"
#include "src/storage/backup/backup_source.h"
#include "src/storage/posix_file_system.h"
#include "tests/storage/backup/test_directory.h"

namespace stele::storage {
namespace {

using Files = std::map<std::string, std::string>;

class FilesSink final : public BackupSink {
 public:
  absl::Status OnHeader(const stelepb::BackupHeader& header, std::uint64_t head_bytes) override {
    header_ = header;
    head_bytes_ = head_bytes;
    return absl::OkStatus();
  }
  absl::Status OnBytes(int file_number, std::uint64_t offset, std::string_view bytes) override {
    std::string& file = unfinished_[file_number];
    EXPECT_EQ(offset, file.size());
    file += bytes;
    return absl::OkStatus();
  }
  absl::Status OnFileEnd(int file_number) override {
    files_[header_.files(file_number).name()] = unfinished_[file_number];
    return absl::OkStatus();
  }

  const Files& files() const { return files_; }
  const stelepb::BackupHeader& header() const { return header_; }
  std::uint64_t head_bytes() const { return head_bytes_; }

 private:
  stelepb::BackupHeader header_;
  std::uint64_t head_bytes_ = 0;
  std::map<int, std::string> unfinished_;
  Files files_;
};

absl::Status ReadAll(std::string_view bytes, std::size_t piece, bool check_hash, FilesSink* sink) {
  BackupReader reader(sink, check_hash);
  while (!bytes.empty()) {
    if (absl::Status added = reader.Add(bytes.substr(0, piece)); !added.ok()) return added;
    bytes.remove_prefix(std::min(piece, bytes.size()));
  }
  return reader.Finish();
}

absl::Status Check(std::string_view bytes, bool check_hash = true) {
  FilesSink sink;
  return ReadAll(bytes, bytes.size() + 1, check_hash, &sink);
}

std::string MakeBackup(const Files& files, std::size_t piece) {
  const TestDirectory directory;
  PosixFileSystem fs;
  EXPECT_TRUE(fs.CreateDir(directory.Path("store")).ok());
  for (const auto& [name, bytes] : files) directory.Write("store/" + name, bytes);
  stelepb::BackupHeader header;
  header.set_revision(42);
  std::string backup;
  {
    auto source = BackupSource::Open(&fs, directory.Path("store"), header);
    EXPECT_TRUE(source.ok()) << source.status();
    while (backup.size() < (*source)->content_bytes()) {
      const auto bytes = (*source)->Read(piece);
      EXPECT_TRUE(bytes.ok() && !bytes->empty());
      backup += *bytes;
    }
    EXPECT_EQ((*source)->Read(1)->size(), 0U);
    EXPECT_EQ(backup.size(), (*source)->content_bytes());
    backup += (*source)->Hash();
  }
  EXPECT_FALSE(fs.Exists(directory.Path("store"))) << "the copy was not removed";
  return backup;
}

Files SomeFiles() {
  return {{"CURRENT", "MANIFEST-1\n"}, {"empty", ""}, {"table", std::string(700, 'x')}};
}

TEST(BackupFormat, FilesComeOutAsTheyWentIn) {
  for (const std::size_t piece : {1, 7, 512, 4096}) {
    const std::string backup = MakeBackup(SomeFiles(), piece);
    EXPECT_EQ(backup.size() % 512, 32U) << "etcdctl tells by its size that a file has a hash";
    FilesSink sink;
    EXPECT_EQ(ReadAll(backup, piece, true, &sink), absl::OkStatus());
    EXPECT_EQ(sink.files(), SomeFiles());
    EXPECT_EQ(sink.header().revision(), 42);
  }
}

TEST(BackupFormat, PaddingMayBeNone) {
  // One byte more in a file moves the end by one: some size needs none.
  bool none = false;
  for (std::size_t size = 0; size < 520; ++size) {
    const std::string backup = MakeBackup({{"a", std::string(size, 'a')}}, 4096);
    EXPECT_EQ(backup.size() % 512, 32U);
    EXPECT_EQ(Check(backup), absl::OkStatus()) << size;
    FilesSink sink;
    ASSERT_TRUE(ReadAll(backup, 4096, true, &sink).ok());
    none |= sink.head_bytes() + size + kBackupChecksumBytes + kSha256Bytes == backup.size();
  }
  EXPECT_TRUE(none);
}

TEST(BackupFormat, RecordsOfOptionsStayBehind) {
  FilesSink sink;
  const std::string backup = MakeBackup({{"a", "1"}, {"OPTIONS-000007", "many"}}, 64);
  ASSERT_EQ(ReadAll(backup, 64, true, &sink), absl::OkStatus());
  EXPECT_EQ(sink.files(), (Files{{"a", "1"}}));
}

TEST(BackupFormat, EveryTruncationShows) {
  const std::string backup = ReadBytes(GoldenBackup());
  ASSERT_EQ(Check(backup), absl::OkStatus());
  for (std::size_t size = 0; size < backup.size(); ++size) {
    ASSERT_FALSE(Check(backup.substr(0, size)).ok()) << size;
    // Without the hash only what is before it counts.
    const bool only_hash_missing = size >= backup.size() - kSha256Bytes;
    ASSERT_EQ(Check(backup.substr(0, size), false).ok(), only_hash_missing) << size;
  }
  EXPECT_FALSE(Check(backup + '\0').ok());
  EXPECT_FALSE(Check(backup + '\0', false).ok());
}

TEST(BackupFormat, EveryFlippedBitShows) {
  std::string backup = ReadBytes(GoldenBackup());
  for (std::size_t at = 0; at < backup.size(); ++at) {
    for (unsigned bit = 0; bit < 8; ++bit) {
      backup[at] = static_cast<char>(static_cast<unsigned char>(backup[at]) ^ (1U << bit));
      ASSERT_FALSE(Check(backup).ok()) << "bit " << bit << " of byte " << at;
      const bool in_hash = at >= backup.size() - kSha256Bytes;
      ASSERT_EQ(Check(backup, false).ok(), in_hash) << "bit " << bit << " of byte " << at;
      backup[at] = static_cast<char>(static_cast<unsigned char>(backup[at]) ^ (1U << bit));
    }
  }
  EXPECT_EQ(Check(backup), absl::OkStatus());
}

TEST(BackupFormat, SaysWhatIsWrong) {
  EXPECT_EQ(Check("a bbolt database or something else"),
            absl::InvalidArgumentError("this is not a Stele snapshot"));
  EXPECT_TRUE(absl::IsUnimplemented(Check("stele snapshot 2\nwith what is not known yet")));
  const std::string backup = ReadBytes(GoldenBackup());
  EXPECT_EQ(Check(backup.substr(0, backup.size() - kSha256Bytes)).message(),
            "snapshot missing hash but --skip-hash-check=false");
}

TEST(BackupFormat, SenselessFilesAreNone) {
  for (const char* name : {"", ".", "..", "a/b", "/a", ".hidden"}) {
    stelepb::BackupHeader header;
    header.add_files()->set_name(name);
    EXPECT_FALSE(SaneFiles(header)) << name;
  }
  stelepb::BackupHeader header;
  EXPECT_FALSE(SaneFiles(header)) << "a store without files";
  header.add_files()->set_name("a");
  EXPECT_TRUE(SaneFiles(header));
  header.mutable_files(0)->set_size(~std::uint64_t{0});
  EXPECT_FALSE(SaneFiles(header));
  header.mutable_files(0)->set_size(1);
  header.add_files()->set_name("a");
  EXPECT_FALSE(SaneFiles(header)) << "two files of one name";
}

}  // namespace
}  // namespace stele::storage
