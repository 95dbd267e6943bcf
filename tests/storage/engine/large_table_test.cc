// Reads from a table file whose filter and index are larger than the block cache.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rocksdb/iostats_context.h"
#include "src/storage/engine/rocks_engine.h"
#include "tests/storage/backup/test_directory.h"

namespace stele::storage {
namespace {

constexpr int kKeys = 60'000;

// Keys differ only at their ends, so the index cannot shorten them.
std::string LongKey(int number) { return absl::StrCat(std::string(200, 'k'), 1'000'000 + number); }

class LargeTableTest : public ::testing::TestWithParam<Family> {
 protected:
  // Leaves the even keys in one file below level 0, whose filter and index RocksDB does not pin.
  void SetUp() override {
    const std::unique_ptr<Engine> engine = *Open();
    const std::unique_ptr<WriteBatch> batch = engine->NewBatch();
    for (int i = 0; i < 2 * kKeys; ++i) batch->Put(GetParam(), LongKey(i), std::string(50, 'v'));
    ASSERT_TRUE(engine->Write(batch.get()).ok());
    ASSERT_TRUE(engine->Flush().ok());
    batch->Clear();
    for (int i = 1; i < 2 * kKeys; i += 2) batch->Delete(GetParam(), LongKey(i));
    ASSERT_TRUE(engine->Write(batch.get()).ok());
    std::atomic<bool> given_up = false;
    ASSERT_TRUE(engine->ReclaimSpace(&given_up).ok());
    const std::vector<StoredFile> files = engine->Files();
    ASSERT_EQ(files.size(), 1U);
    table_ = files.front().path;
  }

  absl::StatusOr<std::unique_ptr<Engine>> Open() const {
    RocksEngineOptions options;
    options.block_cache_bytes = std::size_t{64} << 10U;
    options.memtable_bytes = std::size_t{128} << 20U;
    options.compress = false;
    return OpenRocksEngine(directory_.Path("store"), options);
  }

  // Fails the test if a key is missing without an error.
  absl::Status ReadBack() const {
    const absl::StatusOr<std::unique_ptr<Engine>> engine = Open();
    if (!engine.ok()) return engine.status();
    const std::shared_ptr<const EngineSnapshot> snapshot = (*engine)->Snapshot();
    absl::Status status;
    for (int i = 0; i < 2 * kKeys; i += 500) {
      const absl::StatusOr<std::optional<std::string>> value =
          snapshot->Get(GetParam(), LongKey(i));
      EXPECT_TRUE(!value.ok() || value->has_value()) << "key " << i;
      status.Update(value.status());
    }
    int found = 0;
    const std::unique_ptr<Iterator> iterator = snapshot->NewIterator(GetParam(), "");
    for (iterator->Seek(""); iterator->Valid(); iterator->Next()) ++found;
    EXPECT_TRUE(!iterator->status().ok() || found == kKeys) << found << " keys";
    status.Update(iterator->status());
    return status;
  }

  const TestDirectory directory_;
  std::string table_;
};

TEST_P(LargeTableTest, ALookupReadsAFewBlocks) {
  constexpr int kLookups = 200;
  const std::unique_ptr<Engine> engine = *Open();
  const std::shared_ptr<const EngineSnapshot> snapshot = engine->Snapshot();
  const std::uint64_t before = rocksdb::get_iostats_context()->bytes_read;
  for (int i = 0; i < kLookups; ++i) {
    const int number = i * 7919 % (2 * kKeys);
    EXPECT_EQ(snapshot->Get(GetParam(), LongKey(number))->has_value(), number % 2 == 0);
  }
  const std::uint64_t read = rocksdb::get_iostats_context()->bytes_read - before;
  EXPECT_GT(read, 0U);
  EXPECT_LT(read / kLookups, 24U << 10U);
}

TEST_P(LargeTableTest, DamageToTheFilterOrIndexHidesNoKey) {
  constexpr std::size_t kTailBytes = std::size_t{240} << 10U;  // both are at the end of the file
  constexpr std::size_t kPlaces = 24;
  ASSERT_TRUE(ReadBack().ok());
  const std::string intact = ReadBytes(table_);
  int reported = 0;
  for (std::size_t place = 1; place <= kPlaces; ++place) {
    SCOPED_TRACE(place);
    std::string damaged = intact;
    const auto start = static_cast<std::ptrdiff_t>(place * kTailBytes / kPlaces);
    std::fill_n(damaged.end() - start, 512, '\0');
    std::ofstream(table_, std::ios::binary) << damaged;
    const absl::Status status = ReadBack();
    EXPECT_TRUE(status.ok() || absl::IsDataLoss(status)) << status;
    reported += status.ok() ? 0 : 1;
  }
  EXPECT_GT(reported, 0);
}

INSTANTIATE_TEST_SUITE_P(UserKeys, LargeTableTest,
                         ::testing::Values(Family::kKey, Family::kHistory),
                         [](const ::testing::TestParamInfo<Family>& family) {
                           return std::string(FamilyName(family.param));
                         });

}  // namespace
}  // namespace stele::storage
