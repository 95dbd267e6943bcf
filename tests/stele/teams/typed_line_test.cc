#include "src/stele/help/typed_line.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace stele::completion {
namespace {

TEST(TypedLineTest, SplitsAsAShell) {
  const TypedLine line = SplitLine(R"(stele  get '' a\ b "c 'd)");
  EXPECT_EQ(line.words, (std::vector<std::string>{"get", "", "a b"}));
  EXPECT_EQ(line.current, "c 'd");
  EXPECT_EQ(line.open_quote, '"');
}

TEST(TypedLineTest, WhatIsEscapedReadsBackUnchanged) {
  const std::string text = R"(a b'c"d$(e)`f`!\*)";
  for (const std::string start : {"", "'", "\""}) {
    const char quote = start.empty() ? '\0' : start[0];
    EXPECT_EQ(SplitLine("stele " + start + Escaped(text, quote)).current, text);
  }
}

TEST(TypedLineTest, TheUsageGivesTheKind) {
  EXPECT_EQ(KindOfArgument("put", "<key> [value]", 0), Kind::kKey);
  EXPECT_EQ(KindOfArgument("put", "<key> [value]", 1), Kind::kNothing);
  EXPECT_EQ(KindOfArgument("user get", "<name>", 0), Kind::kUser);
  EXPECT_EQ(KindOfArgument("user add", "<name or name:password>", 0), Kind::kNothing);
  EXPECT_EQ(KindOfArgument("fleet stop", "<job>...", 2), Kind::kJob);
  EXPECT_EQ(KindOfArgument("diff", "<key> --from <revision or time>", 1), Kind::kNothing);
}

}  // namespace
}  // namespace stele::completion
