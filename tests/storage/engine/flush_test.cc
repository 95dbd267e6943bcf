// What Flush waits for while other flushes are under way. Since version 7.10, RocksDB needs help.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>
#include <thread>

#include "src/storage/engine/flush_fence.h"
#include "src/storage/engine/rocks_engine.h"

namespace stele::storage {
namespace {

class FlushTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(dir_.data()), nullptr);
    RocksEngineOptions options;
    options.memtables_max = 4;
    options.fence = &fence_;
    engine_ = *OpenRocksEngine(dir_ + "/store", options);
  }

  void TearDown() override {
    engine_.reset();
    std::filesystem::remove_all(dir_);
  }

  void Put(Family family) {
    const auto batch = engine_->NewBatch();
    batch->Put(family, "key", std::string(1'000'000, 'v'));
    ASSERT_TRUE(engine_->Write(batch.get()).ok());
  }

  bool IsFirstFlushAtFence() const {
    return std::any_of(std::filesystem::directory_iterator(dir_ + "/store"), {},
                       [](const auto& file) { return file.path().extension() == ".sst"; }) &&
           !fence_.is_flushing();
  }

  std::string dir_ = ::testing::TempDir() + "/stele-flush-XXXXXX";
  FlushFence fence_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(FlushTest, DoesNotEndWithAnEarlierFlush) {
  const auto families = {Family::kKey, Family::kHistory, Family::kRev, Family::kMeta};
  for (const Family newer : families) {
    for (const Family family : families) Put(family);
    ASSERT_TRUE(engine_->StartFlush().ok());
    Put(newer);
    ASSERT_TRUE(engine_->Flush().ok());
    EXPECT_FALSE(engine_->IsFlushing());
  }
}

TEST_F(FlushTest, DoesNotWaitForALaterFlush) {
  constexpr std::chrono::milliseconds kPause(100);
  fence_.WillApply(1);
  Put(Family::kMeta);
  auto flushed = std::async(std::launch::async, [this] { return engine_->Flush(); });
  for (int i = 0; i < 200 && !IsFirstFlushAtFence(); ++i) std::this_thread::sleep_for(kPause);
  std::this_thread::sleep_for(kPause);  // nothing shows that the fence has read its index
  fence_.WillApply(2);
  Put(Family::kMeta);
  EXPECT_TRUE(engine_->StartFlush().ok());
  fence_.OnSynced(1);
  EXPECT_EQ(flushed.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  EXPECT_TRUE(engine_->IsFlushing());
  fence_.OnSynced(2);
  EXPECT_TRUE(flushed.get().ok());
}

}  // namespace
}  // namespace stele::storage
