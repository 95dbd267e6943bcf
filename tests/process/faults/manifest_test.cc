// RocksDB's MANIFEST: its size, and a full disk while it is written.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/raft/check.h"
#include "src/storage/engine/rocks_engine.h"

namespace {

// Which writes to a MANIFEST fail with ENOSPC.
enum class Failing : std::uint8_t { kNone, kAll, kOfNewFiles };
std::atomic<Failing> failing{Failing::kNone};

bool IsManifest(int fd) {
  std::array<char, PATH_MAX> path{};
  const std::string link = absl::StrCat("/proc/self/fd/", fd);
  return readlink(link.c_str(), path.data(), path.size() - 1) > 0 &&
         absl::StrContains(path.data(), "/MANIFEST-");
}

}  // namespace

// Replaces the C library's function, for RocksDB too.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" ssize_t write(int fd, const void* buffer, size_t size) {
  if (failing != Failing::kNone && IsManifest(fd) &&
      (failing == Failing::kAll || lseek(fd, 0, SEEK_CUR) == 0)) {
    errno = ENOSPC;
    return -1;
  }
  return syscall(SYS_write, fd, buffer, size);
}

namespace stele::storage {
namespace {

constexpr int kRestartedByTheOwner = 7;

class ManifestTest : public ::testing::Test {
 protected:
  ManifestTest() {
    std::string pattern = absl::StrCat(::testing::TempDir(), "/stele-manifest-XXXXXX");
    STELE_CHECK(mkdtemp(pattern.data()) != nullptr);
    directory_ = pattern;
  }
  ~ManifestTest() override { std::filesystem::remove_all(directory_); }

  std::unique_ptr<Engine> Open(const RocksEngineOptions& options) const {
    absl::StatusOr<std::unique_ptr<Engine>> engine = OpenRocksEngine(directory_, options);
    STELE_CHECK(engine.ok());
    return *std::move(engine);
  }

  // The MANIFEST records the first and last key of each table, so a long key makes it grow quickly.
  static absl::Status PutAndFlush(Engine& engine, const std::string& value) {
    const std::unique_ptr<WriteBatch> batch = engine.NewBatch();
    batch->Put(Family::kRev, std::string(std::size_t{64} << 10U, 'k'), value);
    batch->Put(Family::kMeta, "newest", value);
    const absl::Status written = engine.Write(batch.get());
    return written.ok() ? engine.Flush() : written;
  }

  bool StoreOpens() const {
    const absl::StatusOr<std::unique_ptr<Engine>> engine = OpenRocksEngine(directory_, {});
    if (!engine.ok()) {
      std::cerr << engine.status() << '\n';
      return false;
    }
    const auto newest = (*engine)->DurableMeta("newest");
    return newest.ok() && newest->has_value();
  }

  std::uintmax_t ManifestBytes() const {
    std::uintmax_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(directory_)) {
      if (absl::StartsWith(file.path().filename().string(), "MANIFEST-")) bytes += file.file_size();
    }
    return bytes;
  }

  // In a child process. Like the daemon, it ends when the engine reports a failure.
  [[noreturn]] void DefragmentWithoutRoomForTheManifest() const {
    RocksEngineOptions options;
    options.background_failed = [](const absl::Status& status) {
      _exit(absl::IsResourceExhausted(status) ? kRestartedByTheOwner : 1);
    };
    const std::unique_ptr<Engine> engine = Open(options);
    STELE_CHECK(PutAndFlush(*engine, "value").ok());
    const std::unique_ptr<WriteBatch> batch = engine->NewBatch();
    batch->Delete(Family::kRev, "garbage");
    STELE_CHECK(engine->Write(batch.get()).ok() && engine->Flush().ok());
    failing = Failing::kAll;
    std::atomic<bool> given_up = false;
    engine->ReclaimSpace(&given_up).IgnoreError();
    _exit(0);
  }

  // In a child process. RocksDB's other threads may delete obsolete files before the owner has
  // ended the process; this owner lets RocksDB get that far every time.
  [[noreturn]] void DefragmentWithoutRoomForANewManifest() const {
    const std::unique_ptr<Engine> engine = Open({});
    STELE_CHECK(PutAndFlush(*engine, "value").ok());
    const std::unique_ptr<WriteBatch> batch = engine->NewBatch();
    batch->Delete(Family::kRev, std::string(std::size_t{4} << 20U, 'k'));  // fills the MANIFEST
    STELE_CHECK(engine->Write(batch.get()).ok() && engine->Flush().ok());
    failing = Failing::kOfNewFiles;
    std::atomic<bool> given_up = false;
    _exit(absl::IsResourceExhausted(engine->ReclaimSpace(&given_up)) ? kRestartedByTheOwner : 0);
  }

 private:
  std::string directory_;
};

// RocksDB's threads do not survive a fork. These tests run first, and open the store only in child
// processes.
using ManifestDeathTest = ManifestTest;

TEST_F(ManifestDeathTest, AFailedWriteDuringDefragmentIsReported) {
  EXPECT_EXIT(DefragmentWithoutRoomForTheManifest(),
              ::testing::ExitedWithCode(kRestartedByTheOwner), "");
  EXPECT_EXIT(_exit(StoreOpens() ? 0 : 1), ::testing::ExitedWithCode(0), "");
}

TEST_F(ManifestDeathTest, TheCurrentOneSurvivesASuccessorThatDoesNotFit) {
  EXPECT_EXIT(DefragmentWithoutRoomForANewManifest(),
              ::testing::ExitedWithCode(kRestartedByTheOwner), "");
  EXPECT_EXIT(_exit(StoreOpens() ? 0 : 1), ::testing::ExitedWithCode(0), "");
}

TEST_F(ManifestTest, StaysSmall) {
  {
    const std::unique_ptr<Engine> engine = Open({});
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(PutAndFlush(*engine, absl::StrCat(i)).ok());
  }
  EXPECT_LT(ManifestBytes(), std::uintmax_t{4} << 20U);
  EXPECT_TRUE(StoreOpens());
}

}  // namespace
}  // namespace stele::storage
