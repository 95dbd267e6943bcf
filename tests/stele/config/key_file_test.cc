#include "src/stele/config/key_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "src/stele/config/key_source.h"

namespace stele::history {
namespace {

using ::testing::HasSubstr;
using Values = std::map<std::string, std::string>;

Values ValuesOf(const std::string& text, const std::string& path = "f.yaml") {
  const absl::StatusOr<KeyFile> file = ParseKeys(text, {path});
  EXPECT_TRUE(file.ok()) << file.status() << "\n" << text;
  return file.ok() ? file->values : Values();
}

std::string ErrorOf(const std::string& text, const std::string& path = "f.yaml") {
  return std::string(ParseKeys(text, {path}).status().message());
}

std::string WithValue(const std::string& typed) {
  return "prefix: /\nkeys:\n  k: " + typed + "\n  z: 1\n";
}

TEST(KeyFileTest, AValueThatYamlWouldDropIsRefused) {
  for (const char* typed : {"#ff0000", "&x", "!", "! x", "!!important", "!x", "*x", "bug #12", ">5",
                            "|", "one\n    - two"}) {
    EXPECT_THAT(ErrorOf(WithValue(typed)), HasSubstr("f.yaml:3: ")) << typed;
  }
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  \"a:\": #fff\n"), HasSubstr("starts a comment"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys: {a: 1,000}\n"), HasSubstr("a name has no value"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys: {a:1}\n"), HasSubstr("space behind the colon"));
}

TEST(KeyFileTest, WhatYamlPlainlyMeansIsRead) {
  for (const auto& [typed, meant] : Values{{"", ""},
                                           {"null", ""},
                                           {"~ # why", ""},
                                           {"# later", ""},
                                           {"a # why", "a"},
                                           {"a#b", "a#b"},
                                           {"'#fff' #why", "#fff"},
                                           {"a&b!", "a&b!"},
                                           {"!!str 1", "1"},
                                           {"|\n    #a", "#a\n"},
                                           {"&x y", "y"},
                                           {"\n  # about z", ""},
                                           {"\n    below", "below"},
                                           {"long\n    text", "long text"}}) {
    EXPECT_EQ(ValuesOf(WithValue(typed)), (Values{{"/k", meant}, {"/z", "1"}})) << typed;
  }
}

TEST(KeyFileTest, NoShortValueChangesWithoutAMessage) {
  const std::string alphabet = "a1#&*!|>-?:,[]{}%@`~=<. ";
  std::vector<std::string> values = {""};
  for (std::size_t i = 0; values[i].size() < 3; ++i) {
    for (const char next : alphabet) values.push_back(values[i] + next);
  }
  for (const std::string& typed : values) {
    const absl::StatusOr<KeyFile> file = ParseKeys(WithValue(typed), {"f.yaml"});
    if (!file.ok()) continue;
    // Apart from a null and from a comment that is set off by a space, all is kept.
    const std::string spaced = " " + typed + " ";
    std::string meant(absl::StripAsciiWhitespace(spaced.substr(0, spaced.find(" # "))));
    if (meant == "~") meant = "";
    EXPECT_EQ(file->values, (Values{{"/k", meant}, {"/z", "1"}})) << typed;
  }
}

TEST(KeyFileTest, ReadsWhatYamlLibrariesWrite) {
  EXPECT_EQ(ValuesOf("prefix: /\nkeys:\n  a: !!binary |\n    AP9o\n    aQ==\n  b: \"1\\_\\N\"\n"
                     "  c: &n x\n  d: *n\n"),
            (Values{{"/a", std::string("\0\xffhi", 4)},
                    {"/b", "1\xc2\xa0\xc2\x85"},
                    {"/c", "x"},
                    {"/d", "x"}}));
}

TEST(KeyFileTest, BrokenJsonIsNotReadAsYaml) {
  for (const char* keys : {"\"a\":1\n\"b\":2", "\n\"a\":true \"b\":2", "\"a\":\"x\"\n\"b\":\"y\"",
                           "\n\"a\":1,000", "\n\"a\" 1"}) {
    const std::string text = std::string(R"({"prefix":"/","keys":{)") + keys + "}}";
    EXPECT_THAT(ErrorOf(text, "f.json"), HasSubstr("f.json:2: invalid JSON")) << keys;
    EXPECT_THAT(ErrorOf(text, "-"), HasSubstr("standard input:")) << keys;
  }
  const std::string yaml = R"({"prefix": /, "keys": {"a": 1,},})";
  EXPECT_THAT(ErrorOf(yaml, "f.json"), HasSubstr("invalid JSON"));
  EXPECT_EQ(ValuesOf(yaml), (Values{{"/a", "1"}}));
}

TEST(KeyFileTest, ANameThatRepeatsThePrefixIsRefusedUnlessExportWroteIt) {
  EXPECT_THAT(ErrorOf("prefix: /c/\nkeys:\n  /c/a: 1\n"), HasSubstr("remove the prefix"));
  const KeyFile file = {"/c/", {{"/c//c/a", "1"}}};
  EXPECT_EQ(ValuesOf(KeyFileYaml(file)), file.values);
  EXPECT_EQ(ValuesOf(KeyFileJson(file), "f.json"), file.values);
}

TEST(KeyFileTest, TextIsExportedAsText) {
  const KeyFile file = {
      "/", {{"/fr", "Prix\xc2\xa0: 1"}, {"/ja", "a\xe3\x80\x80z"}, {"/zwnj", "a\xe2\x80\x8cz"}}};
  EXPECT_EQ(KeyFileYaml(file),
            "prefix: /\nkeys:\n  fr: \"Prix\xc2\xa0: 1\"\n  ja: \"a\xe3\x80\x80z\"\n"
            "  zwnj: \"a\\u200cz\"\n");
}

TEST(KeyFileTest, ReadsLargeExports) {
  KeyFile file = {"/", {{"/dashes", std::string(1'700'000, '-')}}};
  for (int i = 0; i < 180'000; ++i) file.values["/k" + std::to_string(i)] = "v";
  EXPECT_TRUE(ValuesOf(KeyFileYaml(file)) == file.values);
}

TEST(KeyFileTest, ValuesStayAsTyped) {
  EXPECT_EQ(
      ValuesOf("prefix: /\nkeys:\n  a: no\n  b: 010\n  c: 1e3\n  d: 'null'\n  e: '~' # x\n  f:\n"
               "  'null': ${HOME}\n  010: 1.50\n"),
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
               "\"e\": \"\\ud83d\\ude00\", \"f\": 99999999999999999999}}",
               "f.json"),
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
    // JSON on the standard input is read as YAML, which refuses only a very long name.
    for (const auto& [path, written] : Values{{"f.yaml", KeyFileYaml(file)},
                                              {"f.json", KeyFileJson(file)},
                                              {"-", KeyFileJson(file)}}) {
      const absl::StatusOr<KeyFile> read = ParseKeys(written, {path});
      if (!read.ok() && path == "-" && written.size() > rare.back().size()) continue;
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
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  db:\n    host: x\n"), HasSubstr("f.yaml:3"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: 1\nb: 2\n"), HasSubstr("indented under"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: 1\n  a: 2\n"), HasSubstr("already in line 3"));
  EXPECT_THAT(ErrorOf(R"({"prefix": "/", "keys": {"a": 1, "a": 2}})", "f.json"),
              HasSubstr("twice"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: {base64: '*'}\n"), HasSubstr("not base64"));
  EXPECT_THAT(ErrorOf("prefix: /\nkeys:\n  a: caf\xe9\n"), HasSubstr("UTF-8"));
  EXPECT_THAT(ErrorOf("prefix:\xc2\xa0/\nkeys:\n  a: 1\n"), HasSubstr("no-break space"));
}

}  // namespace
}  // namespace stele::history
