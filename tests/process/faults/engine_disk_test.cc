// RocksDB on a disk that is full or refuses writes: what the engine tells its owner,
// and what is there afterwards. Beside the other tests that need a disk of their own.
#include <absl/strings/str_cat.h>
#include <absl/synchronization/notification.h>
#include <absl/time/clock.h>
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <iostream>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/storage/engine/rocks_engine.h"
#include "src/storage/file_system.h"
#include "src/storage/posix_file_system.h"
#include "tests/process/harness/loop_disk.h"

// While set, files whose name ends like this are on sectors that the disk cannot read.
static std::atomic<const char*> unreadable_files{nullptr};

static bool EndsLike(int fd, const char* ending) {
  char path[PATH_MAX];
  const std::string link = absl::StrCat("/proc/self/fd/", fd);
  const ssize_t length = readlink(link.c_str(), path, sizeof(path));
  return length > 0 && std::string_view(path, static_cast<std::size_t>(length)).ends_with(ending);
}

// In place of the C library's, for RocksDB too.
extern "C" ssize_t pread64(int fd, void* buffer, size_t size, off64_t offset) {
  if (const char* ending = unreadable_files; ending != nullptr && EndsLike(fd, ending)) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pread64, fd, buffer, size, offset);
}
extern "C" ssize_t pread(int fd, void* buffer, size_t size, off_t offset) {
  return pread64(fd, buffer, size, offset);
}

// The engine gives the threads of its compactions and flushes less weight than others have.
static bool InCompaction() {
  char name[16] = {};
  pthread_getname_np(pthread_self(), name, sizeof(name));
  if (std::string_view(name).starts_with("rocksdb:high")) return false;  // it flushes
  return getpriority(PRIO_PROCESS, 0) > getpriority(PRIO_PROCESS, static_cast<id_t>(getpid()));
}

// While set, the disk says that it is full. Counted is how often compactions asked, whatever it
// said.
static std::atomic<bool> says_full{false};
static std::atomic<int> asked_for_room{0};

extern "C" int statvfs(const char* path, struct statvfs* answer) {
  struct statfs of_kernel {};
  if (syscall(SYS_statfs, path, &of_kernel) != 0) return -1;
  if (InCompaction()) ++asked_for_room;
  *answer = {};
  answer->f_bsize = answer->f_frsize = static_cast<unsigned long>(of_kernel.f_bsize);
  answer->f_blocks = of_kernel.f_blocks;
  answer->f_bfree = answer->f_bavail = says_full ? 0 : of_kernel.f_bavail;
  return 0;
}
extern "C" int statvfs64(const char* path, struct statvfs64* answer) {
  return statvfs(path, reinterpret_cast<struct statvfs*>(answer));  // the same on 64 bits
}

// While set, what compactions write meets a quota, of which the above says nothing.
static std::atomic<bool> has_quota{false};
static std::atomic<int> met_quota{0};

extern "C" ssize_t write(int fd, const void* buffer, size_t size) {
  if (has_quota && InCompaction() && EndsLike(fd, ".sst")) {
    ++met_quota;
    errno = EDQUOT;
    return -1;
  }
  return syscall(SYS_write, fd, buffer, size);
}

namespace stele::process {
namespace {

using storage::Engine;
using storage::Family;

// So many random bytes that compression does not help.
std::string Bytes(std::uint64_t seed, std::size_t size) {
  std::mt19937_64 random(seed);
  std::string bytes(size, '\0');
  std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
  return bytes;
}

std::string Key(int i) { return absl::StrCat("key-", i); }

absl::Status Put(Engine& engine, int i) {
  const auto batch = engine.NewBatch();
  batch->Put(Family::kRev, Key(i), Bytes(static_cast<std::uint64_t>(i), 64 << 10));
  batch->Put(Family::kMeta, "newest", Key(i));
  return engine.Write(batch.get());
}

std::string MakeDirectory() {
  std::string pattern = absl::StrCat(::testing::TempDir(), "/stele-engine-XXXXXX");
  EXPECT_NE(mkdtemp(pattern.data()), nullptr);
  return pattern;
}

storage::RocksEngineOptions SmallMemtables() {
  storage::RocksEngineOptions options;
  options.memtable_bytes = 1 << 20;
  options.room_beside_reclaiming = 2 << 20;
  options.room_for_others = [] { return std::uint64_t{2} << 20U; };
  return options;
}

constexpr int kEndedByTheEngine = 7;
constexpr int kWritesMax = 2000;

// What a daemon does whose disk becomes full: writes until the engine says that it cannot go on,
// and ends at once.
void WriteUntilTheDiskIsFull(const std::string& store) {
  storage::RocksEngineOptions options = SmallMemtables();
  options.background_failed = [](const absl::Status& status) {
    _exit(absl::IsResourceExhausted(status) ? kEndedByTheEngine : 1);
  };
  auto engine = storage::OpenRocksEngine(store, options);
  if (!engine.ok()) _exit(2);
  for (int i = 0; i < kWritesMax; ++i) {
    if (!Put(**engine, i).ok()) _exit(kEndedByTheEngine);
  }
  _exit(3);
}

// Everything up to the newest write that the store has is there. Removes it.
void CheckAndEmpty(const std::string& store) {
  const auto engine = storage::OpenRocksEngine(store, SmallMemtables());
  ASSERT_TRUE(engine.ok()) << engine.status();
  const auto newest = (*engine)->DurableMeta("newest");
  ASSERT_TRUE(newest.ok() && newest->has_value());
  auto snapshot = (*engine)->Snapshot();
  int held = 0;
  for (; held == 0 || Key(held - 1) != **newest; ++held) {
    ASSERT_LT(held, kWritesMax);
    const auto value = snapshot->Get(Family::kRev, Key(held));
    ASSERT_TRUE(value.ok()) << value.status();
    ASSERT_TRUE(value->has_value()) << Key(held) << " is gone, but " << **newest << " is there";
    EXPECT_EQ(**value, Bytes(static_cast<std::uint64_t>(held), 64 << 10)) << Key(held);
  }
  snapshot.reset();  // it would keep what is removed
  std::cout << held << " writes held" << std::endl;
  for (int i = 0; i < held; ++i) {
    const auto batch = (*engine)->NewBatch();
    batch->Delete(Family::kRev, Key(i));
    batch->Delete(Family::kMeta, "newest");
    ASSERT_TRUE((*engine)->Write(batch.get()).ok());
  }
  std::atomic<bool> given_up = false;
  const absl::Status reclaimed = (*engine)->ReclaimSpace(&given_up);
  ASSERT_TRUE(reclaimed.ok()) << reclaimed;
}

// Of a process that does this. RocksDB's threads do not survive a fork, so this process must not
// have any.
int ExitCodeOf(const std::function<void()>& work) {
  const pid_t child = fork();
  EXPECT_GE(child, 0);
  if (child == 0) {
    alarm(120);  // reclaiming takes 4 s of CPU, at a low priority beside the other tests
    work();
    (void)std::fflush(nullptr);
    _exit(::testing::Test::HasFailure() ? 1 : 0);
  }
  int status = 0;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

// RocksDB 7.8 can go on by itself once there is space, and loses writes that it had taken: it must
// not get as far as that.
TEST(EngineDiskTest, AfterAFullDiskAStoreHoldsWhatItSaysItHolds) {
  STELE_REQUIRE_LOOP_DISKS();
  const std::filesystem::path directory = MakeDirectory();
  {
    LoopDisk disk(directory / "image", directory / "disk", std::uint64_t{64} << 20U);
    const std::string store = disk.path() / "store";
    const std::filesystem::path foreign = disk.path() / "foreign";
    for (int round = 0; round < 10 && !HasFailure(); ++round) {
      const int fd = open(foreign.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
      ASSERT_GE(fd, 0);
      // Full at another place each time.
      ASSERT_EQ(fallocate(fd, 0, 0, (off_t{40} << 20) + off_t{round} * 300'000), 0);
      close(fd);
      // Debian's RocksDB has its assertions on, and some ways through this error meet one: a
      // harsher end, but no other.
      EXPECT_THAT(ExitCodeOf([&] { WriteUntilTheDiskIsFull(store); }),
                  testing::AnyOf(kEndedByTheEngine, 128 + SIGABRT));
      std::filesystem::remove(foreign);
      EXPECT_EQ(ExitCodeOf([&] { CheckAndEmpty(store); }), 0) << "round " << round;
    }
  }
  std::filesystem::remove_all(directory);
}

// Three flushes of 20 MiB, of which half is removed. 26 MiB are free: less than what remains.
void ReclaimLevelZero(const std::filesystem::path& disk) {
  constexpr int kValues = 15'000;
  storage::RocksEngineOptions options = SmallMemtables();
  options.memtable_bytes = 64 << 20;
  options.table_file_bytes = 2 << 20;
  auto opened = storage::OpenRocksEngine(disk / "store", options);
  ASSERT_TRUE(opened.ok()) << opened.status();
  Engine& engine = **opened;
  const auto removals = engine.NewBatch();
  for (int i = kValues; i < 2 * kValues; ++i) {
    const auto batch = engine.NewBatch();
    batch->Put(Family::kRev, Key(i), Bytes(i, 4 << 10));
    ASSERT_TRUE(engine.Write(batch.get()).ok());
    ASSERT_TRUE((i + 1) % (kValues / 3) != 0 || engine.Flush().ok());
    if (i % 2 == 0) removals->Delete(Family::kRev, Key(i));
  }
  const int fd = open((disk / "foreign").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  const auto available = static_cast<off_t>(std::filesystem::space(disk).available);
  ASSERT_EQ(fallocate(fd, 0, 0, available - (26 << 20)), 0);
  close(fd);
  ASSERT_TRUE(engine.Write(removals.get()).ok());
  std::atomic<bool> given_up = false;
  EXPECT_EQ(engine.ReclaimSpace(&given_up), absl::OkStatus());
  EXPECT_LT(engine.Stats().bytes_on_disk, 32U << 20U);
  const auto snapshot = engine.Snapshot();
  for (int i = kValues; i < 2 * kValues; ++i) {
    const auto value = snapshot->Get(Family::kRev, Key(i));
    ASSERT_TRUE(value.ok() && (i % 2 == 0 ? !*value : *value == Bytes(i, 4 << 10))) << i;
  }
}

TEST(EngineDiskTest, SpaceIsReclaimedWhenLevelZeroDoesNotFitASecondTime) {
  STELE_REQUIRE_LOOP_DISKS();
  const std::filesystem::path directory = MakeDirectory();
  {
    LoopDisk disk(directory / "image", directory / "disk", std::uint64_t{192} << 20U);
    EXPECT_EQ(ExitCodeOf([&] { ReclaimLevelZero(disk.path()); }), 0);
  }
  std::filesystem::remove_all(directory);
}

// Before all tests below: their threads of RocksDB would not see disks that are mounted later.
TEST(EngineDiskTest, AFlushGoesOnWithTheRoomThatItIsGiven) {
  STELE_REQUIRE_LOOP_DISKS();
  struct Case {
    int puts;  // of 64 KiB
    off_t left;
  };
  for (const auto& [puts, left] : {Case{200, 8 << 20}, Case{10, 256 << 10}}) {
    const std::filesystem::path directory = MakeDirectory();
    {
      LoopDisk disk(directory / "image", directory / "disk", std::uint64_t{128} << 20U);
      const std::filesystem::path reserve = disk.path() / "reserve";
      std::atomic<int> asked = 0;
      storage::RocksEngineOptions options;
      options.background_failed = [](const absl::Status& status) { ADD_FAILURE() << status; };
      options.flush_lacks_room = [&] {
        ++asked;
        std::filesystem::remove(reserve);
      };
      auto engine = storage::OpenRocksEngine(disk.path() / "store", options);
      ASSERT_TRUE(engine.ok()) << engine.status();
      for (int i = 0; i < puts; ++i) ASSERT_TRUE(Put(**engine, i).ok());
      const int fd = open(reserve.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
      ASSERT_GE(fd, 0);
      const auto available = static_cast<off_t>(std::filesystem::space(disk.path()).available);
      ASSERT_EQ(fallocate(fd, 0, 0, available - left), 0);
      close(fd);
      EXPECT_TRUE((*engine)->Flush().ok());
      EXPECT_GE(asked, 1);
    }
    std::filesystem::remove_all(directory);
  }
}

// The limit of a file's size stands for a disk that refuses writes: RocksDB has no other way to see
// either than an error of the call.
TEST(EngineDiskTest, AFailedFlushIsToldAlsoWhenNobodyWrites) {
  const std::filesystem::path directory = MakeDirectory();
  absl::Notification failed;
  storage::RocksEngineOptions options = SmallMemtables();
  options.background_failed = [&](const absl::Status& status) {
    EXPECT_FALSE(status.ok());
    if (!failed.HasBeenNotified()) failed.Notify();
  };
  auto engine = storage::OpenRocksEngine(directory / "store", options);
  ASSERT_TRUE(engine.ok()) << engine.status();
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(Put(**engine, i).ok());
  std::signal(SIGXFSZ, SIG_IGN);
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit small{.rlim_cur = 64 << 10, .rlim_max = before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
  (*engine)->StartFlush().IgnoreError();
  EXPECT_TRUE(failed.WaitForNotificationWithTimeout(absl::Seconds(10)));
  EXPECT_EQ(setrlimit(RLIMIT_FSIZE, &before), 0);
  engine->reset();
  std::filesystem::remove_all(directory);
}

// Flushes need less than compactions.
void ExpectFlushesGoOn(std::atomic<bool>* full, std::atomic<int>* met) {
  const std::filesystem::path directory = MakeDirectory();
  storage::RocksEngineOptions options = SmallMemtables();
  options.background_failed = [](const absl::Status& status) { ADD_FAILURE() << status; };
  auto engine = storage::OpenRocksEngine(directory / "store", options);
  ASSERT_TRUE(engine.ok()) << engine.status();
  *full = true;
  *met = 0;
  int next = 0;
  const auto write_some = [&] {
    for (int i = 0; i < 12; ++i) ASSERT_TRUE(Put(**engine, next++).ok());
    ASSERT_TRUE((*engine)->Flush().ok());
  };
  const absl::Time until = absl::Now() + absl::Seconds(20);
  while (*met == 0 && absl::Now() < until && !::testing::Test::HasFatalFailure()) write_some();
  EXPECT_GT(*met, 0);
  for (int i = 0; i < 5 && !::testing::Test::HasFatalFailure(); ++i) write_some();
  *full = false;
  std::atomic<bool> given_up = false;
  EXPECT_TRUE((*engine)->ReclaimSpace(&given_up).ok());
  engine->reset();
  std::filesystem::remove_all(directory);
}

TEST(EngineDiskTest, ACompactionWithoutRoomStopsNobody) {
  ExpectFlushesGoOn(&says_full, &asked_for_room);
}

TEST(EngineDiskTest, ACompactionThatMeetsAQuotaStopsNobody) {
  ExpectFlushesGoOn(&has_quota, &met_quota);
}

// Three files of level 0 wait for a fourth, with which RocksDB begins by itself: the flush of
// ReclaimSpace makes it.
TEST(EngineDiskTest, SpaceIsReclaimedBesideACompaction) {
  constexpr int kValues = 4800;  // more than the 256 MiB that the last level has for itself
  const std::filesystem::path directory = MakeDirectory();
  storage::RocksEngineOptions options;
  options.compress = false;
  auto engine = storage::OpenRocksEngine(directory / "store", options);
  ASSERT_TRUE(engine.ok()) << engine.status();
  const std::string value(64 << 10, 'x');
  const auto write = [&](int first, int end, int step, bool removes) {
    for (int i = first; i < end; i += step) {
      const auto batch = (*engine)->NewBatch();
      const std::string key = absl::StrCat(10'000 + i);
      removes ? batch->Delete(Family::kRev, key) : batch->Put(Family::kRev, key, value);
      ASSERT_TRUE((*engine)->Write(batch.get()).ok());
    }
  };
  write(0, kValues, 1, /*removes=*/false);
  std::atomic<bool> given_up = false;
  ASSERT_TRUE((*engine)->ReclaimSpace(&given_up).ok());
  for (int file = 0; file < 4; ++file) {
    write(file, kValues, 8, /*removes=*/true);
    write(kValues + file, kValues + 800, 4, /*removes=*/false);
    if (file == 3) break;
    ASSERT_TRUE((*engine)->Flush().ok());
  }
  const int asked_before = asked_for_room;
  ASSERT_TRUE((*engine)->ReclaimSpace(&given_up).ok());
  const std::uint64_t live = std::uint64_t{kValues / 2 + 800} * value.size();
  EXPECT_LT((*engine)->Stats().bytes_on_disk, live + live / 10);
  EXPECT_GT(asked_for_room, asked_before);
  engine->reset();
  std::filesystem::remove_all(directory);
}

// RocksDB took it for the end.
TEST(EngineDiskTest, AScanDoesNotEndWhereTheDiskCannotBeRead) {
  constexpr int kValues = 1200;  // more than a table file holds
  const std::filesystem::path directory = MakeDirectory();
  storage::RocksEngineOptions options;
  options.block_cache_bytes = 0;
  options.compress = false;
  auto engine = storage::OpenRocksEngine(directory / "store", options);
  ASSERT_TRUE(engine.ok()) << engine.status();
  for (int i = 0; i < kValues; ++i) {
    const auto batch = (*engine)->NewBatch();
    batch->Put(Family::kRev, absl::StrCat(10'000 + i), std::string(64 << 10, 'x'));
    batch->Delete(Family::kRev, absl::StrCat(20'000 + i));  // so that there is space to reclaim
    ASSERT_TRUE((*engine)->Write(batch.get()).ok());
  }
  std::atomic<bool> given_up = false;
  ASSERT_TRUE((*engine)->ReclaimSpace(&given_up).ok());
  std::vector<std::string> tables;
  for (const storage::StoredFile& file : (*engine)->Files()) tables.push_back(file.path);
  ASSERT_GE(tables.size(), 2U);
  const std::string last = std::filesystem::path(*std::ranges::max_element(tables)).filename();
  const auto snapshot = (*engine)->Snapshot();
  const auto scan = [&snapshot] {
    const auto iterator = snapshot->NewIterator(Family::kRev, "");
    int values = 0;
    for (iterator->Seek(""); iterator->Valid(); iterator->Next()) ++values;
    return std::pair(values, iterator->status());
  };
  EXPECT_EQ(scan(), std::pair(kValues, absl::OkStatus()));
  unreadable_files = last.c_str();
  const auto [values, status] = scan();
  unreadable_files = nullptr;
  EXPECT_LT(values, kValues);
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
}

// As damage, so that the member is repaired instead of ending again at every start.
TEST(EngineDiskTest, WhatTheDiskCannotReadIsLost) {
  const std::filesystem::path directory = MakeDirectory();
  std::vector<absl::Status> damages;
  storage::RocksEngineOptions options = SmallMemtables();
  options.damaged = [&](const absl::Status& status) { damages.push_back(status); };
  options.block_cache_bytes = 0;
  {
    auto engine = storage::OpenRocksEngine(directory / "store", options);
    ASSERT_TRUE(engine.ok()) << engine.status();
    for (int i = 0; i < 8; ++i) ASSERT_TRUE(Put(**engine, i).ok());
    ASSERT_TRUE((*engine)->Flush().ok());
    const auto snapshot = (*engine)->Snapshot();
    ASSERT_TRUE(snapshot->Get(Family::kRev, Key(0)).ok());
    unreadable_files = ".sst";
    EXPECT_TRUE(absl::IsDataLoss(snapshot->Get(Family::kRev, Key(1)).status()));
    EXPECT_EQ(damages.size(), 1U);
    unreadable_files = nullptr;
  }
  unreadable_files = ".sst";
  const absl::Status refused = storage::OpenRocksEngine(directory / "store", options).status();
  unreadable_files = nullptr;
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
  const auto file = refused.GetPayload(storage::kUnreadableFile);
  EXPECT_TRUE(file && std::filesystem::is_regular_file(std::string(*file))) << refused;
  EXPECT_TRUE(storage::OpenRocksEngine(directory / "store", options).ok());
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace stele::process
