#include "src/stele/values/json_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_replace.h"

namespace stele::values {
namespace {

// What is stored after `from` is replaced with `to` in the editor, or else the error.
std::string Edited(const std::string& original, const std::string& from, const std::string& to) {
  std::string text = absl::StrReplaceAll(ForEditing(original), {{from, to}});
  const absl::Status status = AfterEditing(original, &text);
  return status.ok() ? text : std::string(status.message());
}

TEST(JsonTextTest, OneLineIsIndentedForEditing) {
  EXPECT_EQ(ForEditing(R"({"a":[1.50,{}],"b":"\u00e9,:"})"),
            "{\n  \"a\": [\n    1.50,\n    {}\n  ],\n  \"b\": \"\\u00e9,:\"\n}\n");
  for (const char* other : {"{\n\t\"a\":1}", "{\"a\":1", "17", "", "\xef\xbb\xbf{}"}) {
    EXPECT_EQ(ForEditing(other), other);
  }
}

TEST(JsonTextTest, AnEditKeepsTheStyle) {
  for (const std::string original :
       {R"({"n":1,"big":12345678901234567890123,"s":"\/\u00e9","e":[]})",
        R"({"n": 1, "l": [2, 3]})", R"({ "n" : 1, "l" : [ 2, {} ] })", " [1]\r\n",
        "{\n\t\"n\":   1\n}"}) {
    std::string expected = original;
    expected[expected.find('1')] = '7';
    std::string text = ForEditing(original);
    text[text.find('1')] = '7';
    EXPECT_TRUE(AfterEditing(original, &text).ok());
    EXPECT_EQ(text, expected);
  }
  EXPECT_EQ(Edited(R"({"a": 1})", "1", "1,\n\"b\":2"), R"({"a": 1, "b": 2})");
  EXPECT_EQ(Edited(R"({"a": 1,"b":2})", "  ", "\t"), R"({"a": 1,"b":2})");
}

TEST(JsonTextTest, JsonMustStayValid) {
  EXPECT_THAT(Edited(R"({"a":1,"b":2})", ",", ""), testing::HasSubstr("at line 3, column 5"));
  EXPECT_THAT(Edited(R"({"a":1})", "1", "1e999"), testing::HasSubstr("too large"));
  EXPECT_THAT(Edited("[]", "[]", ""), testing::HasSubstr("invalid"));
  EXPECT_THAT(Edited("[]", "]", std::string("]\0\"", 3)), testing::HasSubstr("invalid"));
  EXPECT_EQ(Edited("not JSON", "JSON", "{"), "not {");
}

TEST(JsonTextTest, DeepNestingIsNotParsed) {
  EXPECT_TRUE(ParseJson(std::string(64, '[') + std::string(64, ']')));
  EXPECT_FALSE(ParseJson(std::string(100'000, '[') + std::string(100'000, ']')));
}

}  // namespace
}  // namespace stele::values
