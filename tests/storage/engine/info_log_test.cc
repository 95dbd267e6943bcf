#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>

#include <memory>
#include <string>

#include "src/base/descriptor.h"
#include "src/storage/engine/manifest_guard.h"

namespace stele::storage {
namespace {

TEST(InfoLogTest, ItOutlastsAFileThatCannotGrow) {
  const Descriptor file(memfd_create("LOG", MFD_ALLOW_SEALING | MFD_CLOEXEC));
  ASSERT_EQ(fcntl(file.get(), F_ADD_SEALS, F_SEAL_GROW), 0);
  std::shared_ptr<rocksdb::Logger> log;
  ASSERT_TRUE(
      ManifestGuardEnv()->NewLogger("/proc/self/fd/" + std::to_string(file.get()), &log).ok());
  for (int i = 0; i < 3; ++i) {
    rocksdb::Error(log, "a compaction has failed");
    log->Flush();
  }
  EXPECT_TRUE(log->Close().ok());
}

}  // namespace
}  // namespace stele::storage
