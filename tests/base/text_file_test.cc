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

TEST(TextFileTest, LineEndsAndAByteOrderMarkDoNotMatter) {
  EXPECT_EQ(Read("\ufeffx\u00e9\r\ny\rz\n"), "x\u00e9\ny\nz\n");
}

TEST(TextFileTest, WideEncodingsAreRefusedWithTheirCause) {
  using std::string_literals::operator""s;
  for (const std::string& bytes : {"\xff\xfex\0"s, "\xfe\xff\0x"s, "x\0y\0"s, "\0\0\0x"s}) {
    EXPECT_EQ(Read(bytes), "has zero bytes, as UTF-16 does; save it as UTF-8");
  }
}

}  // namespace
}  // namespace stele::text
