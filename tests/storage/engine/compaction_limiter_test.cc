// Somebody sets the wall clock while compactions are held back.
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <chrono>
#include <ctime>

#include "rocksdb/rate_limiter.h"
#include "src/storage/engine/rocks_options.h"

namespace {
constexpr time_t kAheadSeconds = 60;
}  // namespace

// Whoever waits until a time of this clock waits by the kernel's, and so longer by as much as this
// one is ahead: as if it had been set back meanwhile.
extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, now));
  if (result == 0 && clock == CLOCK_REALTIME) now->tv_sec += kAheadSeconds;
  return result;
}
extern "C" int gettimeofday(timeval* now, void* /*zone*/) noexcept {
  timespec precise{};
  const int result = clock_gettime(CLOCK_REALTIME, &precise);
  now->tv_sec = precise.tv_sec;
  now->tv_usec = precise.tv_nsec / 1000;
  return result;
}

namespace stele::storage {
namespace {

TEST(CompactionLimiter, HoldsBackByItsRateWhateverTheWallClockSays) {
  constexpr std::int64_t kRate = 10 << 20;
  const auto limiter = MakeDbOptions({.compaction_bytes_per_second = kRate}).rate_limiter;
  const auto began = std::chrono::steady_clock::now();
  const std::int64_t piece = limiter->GetSingleBurstBytes();
  for (std::int64_t asked = 0; asked < kRate / 2; asked += piece) {
    limiter->Request(piece, rocksdb::Env::IO_LOW, /*stats=*/nullptr);
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  EXPECT_GT(took.count(), 0.3);
  EXPECT_LT(took.count(), 10);
}

TEST(CompactionLimiter, ASlowdownLowersTheRate) {
  const auto limiter = MakeDbOptions({.compaction_slowdown = [] { return 4; }}).rate_limiter;
  const auto began = std::chrono::steady_clock::now();
  for (int i = 0; i < 3; ++i) limiter->Request(1 << 20, rocksdb::Env::IO_LOW, /*stats=*/nullptr);
  EXPECT_GT(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(200));
}

}  // namespace
}  // namespace stele::storage
