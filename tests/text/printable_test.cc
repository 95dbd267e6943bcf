#include "src/base/text/printable.h"

#include <gtest/gtest.h>

namespace stele::text {
namespace {

TEST(PrintableTest, NoControlCharacterReachesATerminal) {
  EXPECT_EQ(Printable("a\x1b[2J\n\xc2\x9b\xff\xc3\xa4"), "a\\x1b[2J\\x0a\\xc2\\x9b\\xff\xc3\xa4");
  for (const char* text : {"\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xe2\x82"}) {
    EXPECT_FALSE(IsUtf8(text));
  }
}

}  // namespace
}  // namespace stele::text
