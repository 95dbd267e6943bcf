// Removing old changes must not rewrite the newer ones that lie between them and the latest.
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "src/storage/engine/rocks_engine.h"

namespace stele::storage {
namespace {

double BytesWrittenByProcess() {
  std::ifstream counters("/proc/self/io");
  double bytes = 0;
  for (std::string name; name != "wchar:" && counters >> name >> bytes;) {
  }
  return bytes;
}

// One thread runs the compactions in order, and each schedules the next before it ends.
void AwaitCompactions() {
  for (bool is_idle = false; !is_idle;) {
    auto idle = std::make_unique<std::promise<bool>>();
    std::future<bool> result = idle->get_future();
    rocksdb::Env::Default()->Schedule(
        [](void* argument) {
          const std::unique_ptr<std::promise<bool>> own(static_cast<std::promise<bool>*>(argument));
          own->set_value(rocksdb::Env::Default()->GetThreadPoolQueueLen() == 0);
        },
        idle.release());
    is_idle = result.get();
  }
}

// As in Kubernetes, each round removes nearly all that the round before the last has written.
TEST(RemovalCostTest, ChangesThatDieYoungAreWrittenAboutOnce) {
  constexpr int kRounds = 5;
  constexpr int kChanges = 2000;  // in a round
  constexpr int kChangesPerFlush = 200;
  constexpr int kSurvivorEvery = 50;
  constexpr std::size_t kValueBytes = 4000;
  std::string dir = ::testing::TempDir() + "/stele-removal-XXXXXX";
  ASSERT_NE(::mkdtemp(dir.data()), nullptr);
  RocksEngineOptions options;
  options.table_file_bytes = std::size_t{1} << 20U;
  options.compress = false;
  auto engine = *OpenRocksEngine(dir + "/store", options);
  const auto key = [](int change) { return absl::StrCat(1'000'000 + change); };
  const double before = BytesWrittenByProcess();
  for (int next = 0; next < kRounds * kChanges;) {
    const auto batch = engine->NewBatch();
    for (int i = 0; i < kChangesPerFlush; ++i) {
      batch->Put(Family::kRev, key(next++), std::string(kValueBytes, 'v'));
    }
    const bool removes = next % kChanges == 0 && next > kChanges;
    for (int old = next - 2 * kChanges; removes && old < next - kChanges; ++old) {
      if (old % kSurvivorEvery != 0) batch->Delete(Family::kRev, key(old));
    }
    ASSERT_EQ(engine->Write(batch.get()), absl::OkStatus());
    engine->Snapshot().reset();  // as each new view releases the one before
    AwaitCompactions();
    std::atomic<bool> given_up = false;
    ASSERT_EQ(removes ? engine->ReclaimSpace(&given_up) : engine->Flush(), absl::OkStatus());
    if (removes) {
      EXPECT_LT(engine->Stats().change_bytes, kValueBytes * kChanges * 5 / 4);
    }
    AwaitCompactions();
  }
  const double times = (BytesWrittenByProcess() - before) / (kValueBytes * kRounds * kChanges);
  std::cout << "each byte was written " << times << " times\n";
  EXPECT_GT(times, 1);
  EXPECT_LT(times, 1.3);
  engine.reset();
  std::filesystem::remove_all(dir);
}

}  // namespace
}  // namespace stele::storage
