#include "src/storage/etcd/key_index.h"

#include <map>
#include <random>
#include <string>

#include "gtest/gtest.h"

namespace stele::storage {
namespace {

// Long common prefixes, zero bytes and keys that are prefixes of others.
TEST(KeyIndexTest, AgreesWithAnOrderedMap) {
  std::mt19937 random(1);
  KeyIndex index;
  std::map<std::string, std::int64_t> expected;
  for (std::int64_t revision = 2; revision < 5000; ++revision) {
    std::string key(1 + random() % 3 * 140, '\0');
    for (auto more = random() % 12; more > 0; --more) key += random() % 2 == 0 ? '\0' : '\xff';
    KeyMeta& meta = index[key];
    ASSERT_EQ(meta.mod.main, expected[key]);
    meta.mod.main = expected[key] = revision % 5 == 0 ? 0 : revision;
  }
  std::erase_if(expected, [](const auto& each) { return each.second == 0; });
  std::vector<std::pair<const std::string, std::int64_t>> live;
  for (const KeyIndex::Key& each : index.TakeLive()) {
    live.emplace_back(each.key, each.meta->mod.main);
  }
  EXPECT_TRUE(std::ranges::equal(live, expected));
}

}  // namespace
}  // namespace stele::storage
