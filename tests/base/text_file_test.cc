#include "src/base/text/text_file.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <string>

namespace stele::text {
namespace {

// The text of a file with these bytes, or the error's message.
std::string Read(const std::string& bytes) {
  const int file = memfd_create("text", MFD_CLOEXEC);
  EXPECT_EQ(write(file, bytes.data(), bytes.size()), std::ssize(bytes));
  const absl::StatusOr<std::string> text = ReadTextFile("/proc/self/fd/" + std::to_string(file), 1);
  close(file);
  return text.value_or(std::string(text.status().message()));
}

TEST(TextFileTest, WideEncodingsAreReadInBothByteOrders) {
  for (const bool is_big_endian : {false, true}) {
    const auto encode = [&](size_t width, const std::u32string& units) {
      std::string bytes;
      for (const char32_t unit : U"\ufeffx" + units) {
        for (size_t i = 0; i < width; ++i) {
          bytes += static_cast<char>(unit >> (8 * (is_big_endian ? width - 1 - i : i)));
        }
      }
      return bytes;
    };
    EXPECT_EQ(Read(encode(2, {0xe9, 0x20ac, 0xd83d, 0xde00})), "x\u00e9\u20ac\U0001f600");
    EXPECT_EQ(Read(encode(4, {0xe9, 0x20ac, 0x1f600})), "x\u00e9\u20ac\U0001f600");
    for (const std::string& bad :
         {encode(2, {0xd83d}), encode(2, {0xd83d, U'a'}), encode(2, {0xde00, 0xde00}),
          encode(2, U"a") + "b", encode(4, {0xd83d, 0xde00}), encode(4, {0x110000})}) {
      EXPECT_TRUE(Read(bad).ends_with("save it as UTF-8")) << Read(bad);
    }
  }
}

}  // namespace
}  // namespace stele::text
