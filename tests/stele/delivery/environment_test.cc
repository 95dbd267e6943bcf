#include "src/stele/delivery/environment.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace stele::delivery {
namespace {

using testing::ElementsAre;

TEST(EnvironmentTest, NamesAreMappedAndValuesAreNot) {
  const text::StringMap keys = {{"", "x"}, {"db/pool-size", "$(a) b\n"}, {"a=b", ""}};
  EXPECT_THAT(*EnvironmentOf(keys, false), ElementsAre("A_B=", "DB_POOL_SIZE=$(a) b\n"));
  EXPECT_THAT(*EnvironmentOf(keys, true), ElementsAre("a_b=", "db_pool_size=$(a) b\n"));
}

TEST(EnvironmentTest, AVariableThatLoadsCodeMustBeAllowed) {
  for (const auto& [key, name] : text::StringMap{
           {"path", "PATH"}, {"node/options", "NODE_OPTIONS"}, {"pythonpath", "PYTHONPATH"}}) {
    EXPECT_FALSE(EnvironmentOf({{key, "x"}}, false, {}, {"IFS"}).ok()) << key;
    EXPECT_THAT(*EnvironmentOf({{key, "x"}}, false, {}, {name}), ElementsAre(name + "=x"));
    EXPECT_TRUE(EnvironmentOf({{key, "x"}}, true).ok()) << key;
  }
}

TEST(EnvironmentTest, ALaterLayerWinsInAnySpelling) {
  const text::StringMap keys = {{"db/url", "1"}, {"DB_URL", "2"}, {"db.url", "3"}};
  EXPECT_THAT(EnvironmentOf(keys, false, {{"DB_URL", 2}, {"db.url", 1}}).value(),
              ElementsAre("DB_URL=2"));
  EXPECT_THAT(EnvironmentOf(keys, true, {{"DB_URL", 2}, {"db.url", 1}}).value(),
              ElementsAre("DB_URL=2", "db_url=3"));
  EXPECT_FALSE(EnvironmentOf(keys, false, {{"DB_URL", 1}, {"db.url", 1}}).ok());
  EXPECT_THAT(
      EnvironmentOf({{"l/0", "a"}, {"l/1", "b"}, {"L_0", "c"}}, false, {{"L_0", 1}}).value(),
      ElementsAre("L_0=c"));
}

TEST(EnvironmentTest, WhatCannotBePassedIsRefused) {
  EXPECT_FALSE(EnvironmentOf({{"a/b", "1"}, {"A_B", "2"}}, false).ok());
  EXPECT_FALSE(EnvironmentOf({{"a", std::string("x\0y", 3)}}, false).ok());
  EXPECT_FALSE(EnvironmentOf({{"a", std::string(128 << 10, 'x')}}, false).ok());
  text::StringMap many;
  for (int i = 0; i < 20; ++i) many[std::to_string(i)] = std::string(100'000, 'x');
  EXPECT_FALSE(EnvironmentOf(many, false).ok());
}

}  // namespace
}  // namespace stele::delivery
