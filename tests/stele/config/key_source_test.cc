#include "src/stele/config/key_source.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"

namespace stele::history {
namespace {

// "name=value" for each key, or the error.
std::string SourceText(const std::string& text, const std::string& file = "f.yaml",
                       const std::string& format = "") {
  const absl::StatusOr<KeyFile> keys = ParseKeys(text, {file, "/p/", format});
  if (!keys.ok()) return std::string(keys.status().message());
  std::string listed;
  for (const auto& [key, value] : keys->values) absl::StrAppend(&listed, key, "=", value, " ");
  return listed;
}

TEST(KeySourceTest, TheNameOrTheFormatSelectsOneParser) {
  struct Case {
    const char* file;
    const char* format;
    const char* result;
  };
  for (const Case& each :
       std::initializer_list<Case>{{"a.properties", "", "/p/colour=#ff0000 "},
                                   {"A.Properties", "", "/p/colour=#ff0000 "},
                                   {"a.yaml", "properties", "/p/colour=#ff0000 "},
                                   {"a.conf", "python", "/p/colour=#ff0000 "},
                                   {"a.yml", "", "a.yml:1: # starts a comment"},
                                   {".env.yaml", "", ".env.yaml:1: # starts a comment"},
                                   {"a.json", "", "a.json:1: invalid JSON"},
                                   {"a.toml", "", "a.toml:1: invalid TOML"},
                                   {"a.ini", "", "add --format mysql"},
                                   {"my.cnf", "", "my.cnf has no known extension; add --format"},
                                   {"a.php", "", "a.php has no known extension; add --format"},
                                   {"a.d/config", "", "is YAML, unless --format is given"},
                                   {".gitconfig", "", "is YAML, unless --format is given"},
                                   {"-", "", "is YAML, unless --format is given"}}) {
    EXPECT_THAT(SourceText("colour: #ff0000", each.file, each.format),
                testing::HasSubstr(each.result));
  }
}

TEST(KeySourceTest, AnEmptyListAndANullAreEmptyValues) {
  EXPECT_EQ(SourceText("a: []\nb: null\nc:\nd: 'null'\ne: {}"), "/p/a= /p/b= /p/c= /p/d=null ");
  EXPECT_EQ(SourceText(R"({"a": [], "b": null})", "f.json"), "/p/a= /p/b= ");
  EXPECT_EQ(SourceText("a = []", "f.toml"), "/p/a= ");
}

TEST(KeySourceTest, NestedValuesStayAsTyped) {
  const std::string expected = "/p/db/on=no /p/db/zip=010 /p/l/0=1.50 /p/l/1/a=b ";
  EXPECT_EQ(SourceText("db: {zip: 010, on: no}\nl:\n- 1.50\n- a: b\nnone: {}"), expected);
  EXPECT_EQ(SourceText(R"({"db": {"zip": "010", "on": "no"}, "l": [1.50, {"a": "b"}]})", "f.json"),
            expected);
  EXPECT_EQ(SourceText("a: &x {b: 1}\nc: {<<: *x}"), "/p/a/b=1 /p/c/b=1 ");
  EXPECT_EQ(SourceText("a: !!binary aGk=\nb: {base64: true}"), "/p/a=hi /p/b/base64=true ");
  EXPECT_EQ(SourceText("prefix: a\nport: 1"), "/p/port=1 /p/prefix=a ");
}

TEST(KeySourceTest, ANoBreakSpaceThatHidesAKeyIsNamed) {
  EXPECT_THAT(SourceText("db:\n  host:\u00a0one\n"), testing::HasSubstr("no-break space"));
}

TEST(KeySourceTest, PropertiesAreReadAsJavaReadsThem) {
  const auto read = [](const std::string& text) { return SourceText(text, "a.properties"); };
  EXPECT_EQ(read("! a\\\n# b\n db.url = x:y #z\nq:\"1\"\nl[0].a=1,\\\n  2\ne=\n"),
            "/p/db.url=x:y #z /p/e= /p/l/0/a=1,2 /p/q=\"1\" ");
  EXPECT_EQ(read("a\\=b=\\u00e9\\ud83d\\ude00\\t\\\\\nc=\\"), "/p/a=b=\u00e9\U0001F600\t\\ /p/c= ");
  EXPECT_EQ(read("title=Note: one"), "/p/title=Note: one ");
  EXPECT_THAT(read("a=1\nb=C:\\users"), testing::HasSubstr(":2: \\u needs"));
  EXPECT_THAT(read("a=1\n#---\na=2"), testing::HasSubstr("another document"));
  EXPECT_EQ(read("a: 'b'\nc=1\nc=2\\ "), "/p/a='b' /p/c=2  ");
  EXPECT_THAT(read("a=1\ntwo words"), testing::HasSubstr(":2: expected `name=value`"));
  EXPECT_THAT(read("a=1 "), testing::HasSubstr(":1: Java keeps the spaces"));
}

TEST(KeySourceTest, TomlGivesTheValuesThatItMeans) {
  const auto read = [](const std::string& text) { return SourceText(text, "a.toml"); };
  EXPECT_EQ(
      read("n = 1_000\n[db]\na.b = 0x10 # c\nf = [1.10, 2e0]\n[[u]]\nt = 2026-01-02 03:04:05Z"),
      "/p/db/a/b=16 /p/db/f/0=1.1 /p/db/f/1=2.0 /p/n=1000 /p/u/0/t=2026-01-02T03:04:05Z ");
  EXPECT_EQ(read("title = 'Note: one'"), "/p/title=Note: one ");
  for (const char* secret : {"trustno1", "99999999999999999999"}) {
    EXPECT_THAT(read(absl::StrCat("[db]\npassword = ", secret)),
                testing::AllOf(testing::StartsWith("a.toml:2: invalid TOML"),
                               testing::Not(testing::HasSubstr(std::string(secret, 4)))));
  }
  for (const char* broken : {"[", "[.]", "[[#", "a = [}", "a = 1\na = 2"}) {
    EXPECT_THAT(read(broken), testing::HasSubstr("invalid TOML"));
  }
  std::string key = "a";
  for (int i = 0; i < 1000; ++i) key += ".a";
  EXPECT_THAT(read(key + ".a = 1"), testing::HasSubstr("dots"));
  std::string value = "1";
  for (int i = 0; i < 7; ++i) value = absl::StrCat("[\n{", key, " = ", value, "}]");
  EXPECT_THAT(read(absl::StrCat("[", key, "]\n", key, " = ", value)), testing::HasSubstr("deep"));
}

TEST(KeySourceTest, AnExportMovesToThePrefix) {
  const std::string text = "prefix: /old/\nkeys:\n  a: 1";
  EXPECT_THAT(SourceText(text), testing::HasSubstr("--format export"));
  EXPECT_EQ(SourceText(text, "f.yaml", "export"), "/p/a=1 ");
  EXPECT_EQ(SourceText(text, "f.yaml", "yaml"), "/p/keys/a=1 /p/prefix=/old/ ");
  EXPECT_THAT(SourceText("prefix: /old/\nkeys:\n", "f.yaml", "export"),
              testing::HasSubstr("needs indented lines"));
}

TEST(KeySourceTest, EnvFilesAreNotSubstituted) {
  EXPECT_EQ(SourceText("# c\nexport A=pa$$word # c\nB=\"x\\ny\\$\"\nC='${A}'\n", "dir/.env.prod"),
            "/p/A=pa$$word /p/B=x\ny$ /p/C=${A} ");
  EXPECT_THAT(SourceText("A=${B}", "a.env"), testing::HasSubstr("a.env:1: ${...} is not expanded"));
  EXPECT_EQ(SourceText("A=1\nA=2", ".env"), "/p/A=2 ");
  EXPECT_THAT(SourceText("A=1\nB\n", ".env"), testing::HasSubstr(".env:2: expected NAME=VALUE"));
}

TEST(KeySourceTest, ConsulsExportIsDecoded) {
  const auto read = [](const std::string& text) { return SourceText(text, "f.json", "consul"); };
  const std::string text = R"([{"key": "a/", "flags": 0, "value": ""},
      {"key": "a/b", "flags": 0, "value": "aGk="}, {"Key": "c", "Flags": 0, "Value": null}])";
  EXPECT_EQ(read(text), "/p/a/b=hi /p/c= ");
  EXPECT_THAT(SourceText(text, "f.json"), testing::HasSubstr("--format consul"));
  EXPECT_THAT(read(R"([{"key": "a", "flags": 7, "value": ""}])"), testing::HasSubstr("has flags"));
  EXPECT_THAT(read(R"([{"key": "a", "flags": 0, "value": "db1"}])"),
              testing::HasSubstr("is not base64"));
}

TEST(KeySourceTest, CredentialsDoNotBecomeTheNameOfAKey) {
  const auto git = [](const std::string& url) {
    return SourceText(absl::StrCat("[url \"", url, "\"]\ninsteadOf = x"), "f", "git");
  };
  for (const std::string& result :
       {git("https://ci:hunter2@a.test/"), git("https://hunter2@a.test"),
        SourceText("'a://b/c': {'amqp://u:hunter2@a.test': [1, 2]}")}) {
    EXPECT_THAT(result, testing::HasSubstr("a URL with credentials"));
    EXPECT_THAT(result, testing::Not(testing::HasSubstr("hunter2")));
  }
  for (const char* url : {"ssh://git@a.test:22/", "git@a.test:", "https://a.test/@me"}) {
    EXPECT_THAT(git(url), testing::EndsWith("/insteadOf=x "));
  }
}

TEST(KeySourceTest, DoubtfulFilesAreRefused) {
  EXPECT_EQ(SourceText("\n", "f.json"), "f.json: is empty");
  EXPECT_THAT(SourceText("```\na = 1\n```", "f.toml"), testing::HasSubstr("Markdown fence"));
  for (const char* empty : {"# nothing", "{}", "a: {}"}) {
    EXPECT_EQ(SourceText(empty), "f.yaml has no keys");
  }
  EXPECT_THAT(SourceText("A=1\nB=2"), testing::HasSubstr("--format env"));
  EXPECT_THAT(SourceText("a/b: 1\na: {b: 2}"), testing::HasSubstr("\"a/b\" is there twice"));
  EXPECT_THAT(SourceText(R"({"a": {"b": 1}, "a": {"c": 1}})", "f.json"),
              testing::HasSubstr("twice"));
  EXPECT_THAT(SourceText("a: 1\n---\nb: 2"), testing::HasSubstr("a second document"));
  EXPECT_THAT(SourceText(R"([{"key": "a" "flags": 0}])", "f.json"),
              testing::HasSubstr("invalid JSON"));
  EXPECT_THAT(SourceText(std::string(100, '['), "f.json"), testing::HasSubstr("64 levels"));
  EXPECT_THAT(SourceText("spring.profiles: dev\na: 1"), testing::HasSubstr("add --profile"));
  std::string bomb = absl::StrCat("{\"", std::string(1 << 20, 'k'), "\": [0");
  for (int i = 0; i < 1000; ++i) bomb += ",[]";
  EXPECT_THAT(SourceText(bomb + "]}", "f.json"), testing::HasSubstr("too long"));
}

}  // namespace
}  // namespace stele::history
