#include <gtest/gtest.h>

#include <memory>

#include "src/storage/engine/manifest_guard.h"

namespace stele::storage {
namespace {

TEST(InfoLogTest, ItOutlastsAFullDisk) {
  std::shared_ptr<rocksdb::Logger> log;
  ASSERT_TRUE(ManifestGuardEnv()->NewLogger("/dev/full", &log).ok());
  for (int i = 0; i < 3; ++i) {
    rocksdb::Warn(log, "a compaction has failed");
    log->Flush();
  }
  EXPECT_TRUE(log->Close().ok());
}

}  // namespace
}  // namespace stele::storage
