#include "src/config/key_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <vector>

namespace stele::config {
namespace {

using ::testing::HasSubstr;
using Values = std::map<std::string, std::string>;

Values ValuesOf(const std::string& text) {
  const absl::StatusOr<KeyFile> file = ParseKeyFile(text, "f");
  EXPECT_TRUE(file.ok()) << file.status() << "\n" << text;
  return file.ok() ? file->values : Values();
}

std::string ErrorOf(const std::string& text) {
  return std::string(ParseKeyFile(text, "f").status().message());
}

TEST(KeyFileTest, ValuesStayAsTyped) {
  EXPECT_EQ(ValuesOf("prefix: /\nkeys:\n  a: no\n  b: 010\n  c: 1e3\n  d: null\n  e: ~ # x\n  f:\n"
                     "  null: ${HOME}\n  010: 1.50\n"),
            (Values{{"/a", "no"},
                    {"/b", "010"},
                    {"/c", "1e3"},
                    {"/d", "null"},
                    {"/e", "~"},
                    {"/f", ""},
                    {"/null", "${HOME}"},
                    {"/010", "1.50"}}));
  EXPECT_EQ(
      ValuesOf("{\n\t\"prefix\": \"\", \"keys\": {\"a\": 1e3, \"b\": 1.50, \"c\": false, \"d\": -0,"
               "\"e\": \"\\ud83d\\ude00\", \"f\": 99999999999999999999}}"),
      (Values{{"a", "1e3"},
              {"b", "1.50"},
              {"c", "false"},
              {"d", "-0"},
              {"e", "\xf0\x9f\x98\x80"},
              {"f", "99999999999999999999"}}));
}

TEST(KeyFileTest, WritesReadableYaml) {
  EXPECT_EQ(KeyFileYaml({"/c/", {{"/c/db/host", "db1"}, {"/c/n", "no"}, {"/c/t", "a\nb\n"}}}),
            "prefix: /c/\nkeys:\n  db/host: db1\n  \"n\": \"no\"\n  t: |\n    a\n    b\n");
}

TEST(KeyFileTest, AnyBytesRoundTrip) {
  std::vector<std::string> pieces = {"a",  "null", "~",        " ",  "\n", "\n", "\t", "\r",
                                     ": ", "#",    " #",       "\"", "'",  "\\", "- ", "<<",
                                     "|",  "{",    "}",        "&",  "*",  "!",  "%",  "---",
                                     "?",  "1",    "\xc3\xa9", "$x", ",",  "..."};
  const std::vector<std::string> rare = {std::string(1, '\0'),
                                         "\xff",
                                         "\x1b",
                                         "\xc2\xa0",
                                         "\xc2\x85",
                                         "\xe2\x80\xa8",
                                         "\xef\xbb\xbf",
                                         "\xf0\x9f\x98\x80",
                                         std::string(1100, 'x')};
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable
  const auto text = [&] {
    std::string made;
    for (auto count = random() % 6; count > 0; --count) {
      made += random() % 20 == 0 ? rare[random() % rare.size()] : pieces[random() % pieces.size()];
    }
    return made;
  };
  for (int i = 0; i < 1500; ++i) {
    KeyFile file{.prefix = text(), .values = {}};
    for (auto count = random() % 5; count > 0; --count) file.values[file.prefix + text()] = text();
    file.values.erase("");
    for (const std::string& written : {KeyFileYaml(file), KeyFileJson(file)}) {
      const absl::StatusOr<KeyFile> read = ParseKeyFile(written, "f");
      ASSERT_TRUE(read.ok()) << read.status() << "\n" << written;
      ASSERT_TRUE(*read == file) << written;
    }
  }
}

TEST(KeyFileTest, AFileThatWasCutShortIsNotAnEmptyList) {
  for (const char* text : {"", "prefix: /a/\n", "prefix: /a/\nkeys:\n", "prefix:\nkeys: {}\n",
                           R"({"prefix": "/a/", "keys": {)"}) {
    EXPECT_NE(ErrorOf(text), "") << text;
  }
  EXPECT_EQ(ValuesOf("prefix: /a/\nkeys: {}\n"), Values());
}

TEST(KeyFileTest, ErrorsNameTheLineAndTheCause) {
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  db:\n    host: x\n"), HasSubstr("f:3"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: 1\nb: 2\n"), HasSubstr("indented under"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: 1\n  a: 2\n"), HasSubstr("already in line 3"));
  EXPECT_THAT(ErrorOf(R"({"prefix": "/", "keys": {"a": 1, "a": 2}})"), HasSubstr("twice"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: {base64: '*'}\n"), HasSubstr("not base64"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: caf\xe9\n"), HasSubstr("UTF-8"));
  EXPECT_THAT(ErrorOf("prefix:\xc2\xa0/\nkeys:\n  a: 1\n"), HasSubstr("no-break space"));
}

}  // namespace
}  // namespace stele::config
