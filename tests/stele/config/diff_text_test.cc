#include "src/stele/config/diff_text.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace stele::history {
namespace {

std::string Diff(const std::optional<std::string>& before, const std::optional<std::string>& after,
                 const std::string& key = "k") {
  const auto side = [&key](const std::optional<std::string>& value) {
    std::optional<mvccpb::KeyValue> kv;
    if (value) {
      kv.emplace().set_key(key);
      kv->set_value(*value);
    }
    return kv;
  };
  return UnifiedDiff({side(before), side(after)}, {"old", "new"});
}

TEST(DiffTextTest, ShowsChangedLinesWithContext) {
  EXPECT_EQ(Diff("1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n11\n", "one\n2\n3\n4\n5\n6\n7\n8\n9\n11\n12\n"),
            "--- k\told\n+++ k\tnew\n"
            "@@ -1,4 +1,4 @@\n-1\n+one\n 2\n 3\n 4\n"
            "@@ -7,5 +7,5 @@\n 7\n 8\n 9\n-10\n 11\n+12\n");
}

TEST(DiffTextTest, TellsAMissingKeyFromAnEmptyValue) {
  EXPECT_EQ(Diff(std::nullopt, ""), "--- k\told, does not exist\n+++ k\tnew, empty\n");
  EXPECT_EQ(Diff("v", std::nullopt),
            "--- k\told\n+++ k\tnew, does not exist\n@@ -1,1 +0,0 @@\n-v\n");
}

TEST(DiffTextTest, ShowsALineFeedOnlyIfItIsTheDifference) {
  EXPECT_EQ(Diff("v", "v\n"),
            "--- k\told\n+++ k\tnew\n@@ -1,1 +1,1 @@\n-v\n\\ No newline at end of value\n+v\n");
}

TEST(DiffTextTest, EscapesWhatATerminalWouldObey) {
  EXPECT_EQ(Diff("a", "\x1b[2J\r\t\xc2\x9b", "k\x1b\n"),
            "--- k\\x1b\\x0a\told\n+++ k\\x1b\\x0a\tnew\n"
            "@@ -1,1 +1,1 @@\n-a\n+\\x1b[2J\\x0d\t\\xc2\\x9b\n");
  EXPECT_EQ(Diff("a", "\xff"),
            "--- k\told, 1 bytes in hex\n+++ k\tnew, 1 bytes in hex\n@@ -1,1 +1,1 @@\n-61\n+ff\n");
}

TEST(DiffTextTest, ReplacesAllLinesOfAHugeChange) {
  std::string before;
  std::string after;
  for (int i = 0; i < 50'000; ++i) {
    before += std::to_string(i) + "\n";
    after += std::to_string(-i - 1) + "\n";
  }
  EXPECT_NE(Diff(before, after).find("@@ -1,50000 +1,50000 @@\n-0\n-1\n"), std::string::npos);
}

}  // namespace
}  // namespace stele::history
