// The memtables must order keys and their versions as the table files do.
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <random>
#include <string>

#include "src/storage/engine/rocks_engine.h"

namespace stele::storage {
namespace {

using Records = std::map<std::string, std::string>;

// Many are prefixes of each other, and their sizes lie around that of a word or a longer varint.
std::string SimilarKey(std::mt19937* random) {
  std::string key((*random)() % 2 * 110 + (*random)() % 20, '\x01');
  for (int changes = 0; changes < 2 && !key.empty(); ++changes) {
    key[(*random)() % key.size()] = "\x00\x01\x80\xff"[(*random)() % 4];
  }
  return key;
}

void ExpectRecords(const EngineSnapshot& snapshot, const Records& records) {
  const auto iterator = snapshot.NewIterator(Family::kKey, "");
  iterator->Seek("");
  for (const auto& [key, value] : records) {
    ASSERT_TRUE(iterator->Valid());
    ASSERT_EQ(iterator->key(), key);
    ASSERT_EQ(iterator->value(), value);
    ASSERT_EQ(*snapshot.Get(Family::kKey, key), value);
    iterator->Next();
  }
  EXPECT_FALSE(iterator->Valid());
}

TEST(MemtableOrderTest, EverySnapshotMatchesAMapBeforeAndAfterAFlush) {
  std::string dir = ::testing::TempDir() + "/stele-order-XXXXXX";
  ASSERT_NE(::mkdtemp(dir.data()), nullptr);
  auto engine = *OpenRocksEngine(dir + "/store", {});
  std::mt19937 random(1);
  Records records;
  std::map<std::shared_ptr<const EngineSnapshot>, Records> states;
  for (int round = 0; round < 5; ++round) {
    const auto batch = engine->NewBatch();
    for (int i = 0; i < 2000; ++i) {
      const std::string removed = SimilarKey(&random);
      batch->Delete(Family::kKey, removed);
      records.erase(removed);
      const std::string key = SimilarKey(&random);
      batch->Put(Family::kKey, key, records[key] = std::to_string(random()));
    }
    ASSERT_TRUE(engine->Write(batch.get()).ok());
    states[engine->Snapshot()] = records;
  }
  for (const auto& [snapshot, expected] : states) ExpectRecords(*snapshot, expected);
  ASSERT_TRUE(engine->Flush().ok());
  for (const auto& [snapshot, expected] : states) ExpectRecords(*snapshot, expected);
  states.clear();
  engine.reset();
  std::filesystem::remove_all(dir);
}

}  // namespace
}  // namespace stele::storage
