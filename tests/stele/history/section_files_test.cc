// INI and TOML files, as `stele apply` reads them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/stele/history/key_source.h"

namespace stele::history {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// "name=value|" for each key and then "!LINE" for each warning, or the error.
std::string KeysAndLines(const std::string& text, const std::string& file, SourceFormat format) {
  const absl::StatusOr<KeySource> source = ParseKeySource(text, file, "", format);
  if (!source.ok()) return std::string(source.status().message());
  std::string listed;
  for (const auto& [key, value] : source->keys.values) {
    absl::StrAppend(&listed, key, "=", value, "|");
  }
  for (const std::string& warning : source->warnings) {
    const std::string rest = warning.substr(file.size() + 1);
    absl::StrAppend(&listed, "!", rest.substr(0, rest.find(':')));
  }
  return listed;
}

std::string Ini(const std::string& text, const std::string& file = "f") {
  return KeysAndLines(text, file, SourceFormat::kIni);
}

std::string Toml(const std::string& text) { return KeysAndLines(text, "f", SourceFormat::kToml); }

TEST(IniTest, AColonBelongsToTheNameWhereTheProgramSaysSo) {
  EXPECT_EQ(Ini("[s]\nfruit:time machine = yes", "/etc/smb.conf"), "s/fruit:time machine=yes|");
  EXPECT_EQ(Ini("[global]\nidmap config * : range = 1-9"), "global/idmap config * : range=1-9|");
  EXPECT_EQ(Ini("Log:Level=Info", "appsettings.ini"), "Log:Level=Info|");
  EXPECT_EQ(Ini("//example.org/:_token=t", ".npmrc"), "//example.org/:_token=t|");
}

TEST(IniTest, ADoubtfulColonIsNamed) {
  EXPECT_EQ(Ini("a:b=1\nc:d = 2"), "a=b=1|c:d=2|!1!2");
  EXPECT_THAT(Ini("a:b=1\na:c=2"), AllOf(StartsWith("f:2: "), HasSubstr("`a:b = value`")));
  EXPECT_EQ(Ini("a:b = 1\nurl: pg://u:p@h/?c=d"), "a:b=1|url=pg://u:p@h/?c=d|!1!2");
  EXPECT_EQ(Ini("x = 1\ndsn:host=db"), "dsn=host=db|x=1|!2");
  EXPECT_EQ(Ini("x: 1\na:b = 2"), "a=b = 2|x=1|!2");
  EXPECT_EQ(Ini("x: 1\nurl: http://h/?a=b\nt = 1:2"), "t=1:2|url=http://h/?a=b|x=1|");
}

TEST(IniTest, AnOptionNeedsNoValue) {
  EXPECT_EQ(Ini("[mysqld]\nport=1\n  skip-a\nskip-b # see: x=y\nmode=\nskip-c"),
            "mysqld/mode=|mysqld/port=1|mysqld/skip-a=|mysqld/skip-b=|mysqld/skip-c=|!3");
  EXPECT_EQ(Ini("[core]\n\tbare\n\tpager =", ".git/config"), "core/bare=true|core/pager=|");
  EXPECT_THAT(Ini("[s]\nColor"), AllOf(StartsWith("f:2: "), HasSubstr("`name =`")));
  EXPECT_THAT(Ini("[mysqld]\npassword hunter2"),
              AllOf(StartsWith("f:2: "), Not(HasSubstr("hunt"))));
}

// Names are printed and stored without masking.
TEST(IniTest, NoGuessMakesANameOfASecret) {
  EXPECT_EQ(Ini("level:default = info\ntoken:secret="), "level:default=info|token=secret=|!1!2");
  EXPECT_EQ(Ini("password:secret==", "my.cnf"), "password=secret==|!1!1");
  for (const char* text : {"token:secret1=\ntoken:secret2=", "password =\nsecret"}) {
    EXPECT_THAT(Ini(text), AllOf(StartsWith("f:2: "), Not(HasSubstr("secret"))));
  }
  EXPECT_THAT(Ini("password =\nsecret", "my.cnf"),
              AllOf(StartsWith("my.cnf:2: "), Not(HasSubstr("secret"))));
}

TEST(IniTest, ARepeatedNameGivesAList) {
  const std::string text = "[s]\ne=a\ne=\ny=2\ne=c\n[t]\ne=z\n[s]\nx=1";
  EXPECT_EQ(Ini(text), "s/e/0=a|s/e/1=|s/e/2=c|s/x=1|s/y=2|t/e=z|!3");
  const absl::StatusOr<KeySource> source = ParseKeySource(text, "f", "/", SourceFormat::kIni);
  ASSERT_TRUE(source.ok());
  EXPECT_TRUE(source->lists.contains("/s/e/"));
  EXPECT_EQ(Ini("max_size=1\nMax-Size=2"), "Max-Size=2|max_size=1|!2");
}

// Their lists would not line up if one section lacks a name.
TEST(IniTest, SectionsOfOneNameAreNotMergedIntoLists) {
  EXPECT_THAT(Ini("[Route]\nGateway=a\n[Route]\nDestination=d\nGateway=b"),
              AllOf(StartsWith("f:5: "), HasSubstr("section")));
}

TEST(IniTest, ABackslashJoinsLinesAsInTheProgram) {
  EXPECT_EQ(Ini("[Service]\nExecStart=a\\\n# c\n--b=1\\\n[c]\nUser=u\\"),
            "Service/ExecStart=a --b=1 [c]|Service/User=u|");
  EXPECT_EQ(Ini("[s]\nusers = a \\\n    b\\\nc", "smb.conf"), "s/users=a bc|");
  EXPECT_EQ(Ini("[alias]\nl = log \\\n -p", ".gitconfig"), "alias/l=log  -p|");
  EXPECT_EQ(Ini("[S]\na=1\\\\\nb=2\\ \nc=3", "a.service"), "S/a=1\\\\|S/b=2\\|S/c=3|!2!3");
}

TEST(IniTest, ALineThatAnotherProgramWouldJoinOrSeparateIsNamed) {
  EXPECT_EQ(Ini("dir=C:\\\nb=2"), "b=2|dir=C:\\|!1");
  EXPECT_EQ(Ini("port=1\n\n  skip-a"), "port=1\n\nskip-a|!3");
  EXPECT_EQ(Ini("deps =\n  one\n  two"), "deps=\none\ntwo|");
}

TEST(IniTest, AFileForConfigparserKeepsItsKeysUnderAnyName) {
  EXPECT_EQ(Ini("[PHP]\npath: /bin"), "PHP/path=/bin|!2");
  EXPECT_EQ(Ini("[s]\nl =\n  a\n  b", "app.path"), "s/l=\na\nb|!3");
  EXPECT_EQ(Ini("[mysqld]\nl =\n  a\n  b"), "mysqld/l=\na\nb|!3");
  EXPECT_EQ(Ini("env =\n  A=1", "my.ini"), "env=\nA=1|!2!2");
  EXPECT_EQ(Ini("env = A=1\n  B=2", "my.ini"), "B=2|env=A=1|!2");
  EXPECT_EQ(Ini("[PHP]\nl =\n  [1,\n  2]"), "PHP/l=\n[1,\n2]|!3");
}

TEST(IniTest, WhatTheProgramWouldInterpretIsNamed) {
  EXPECT_EQ(Ini("[mysqld]\na=x#y\nb=x\\ty\nc=x;y"),
            "mysqld/a=x#y|mysqld/b=x\\ty|mysqld/c=x;y|!2!3");
  EXPECT_EQ(Ini("a=x;y\nb=${HOME}\nc=x#y", "php.ini"), "a=x;y|b=${HOME}|c=x#y|!1!2");
  EXPECT_EQ(Ini("[s]\na=1\n!includedir /etc/d", "my.cnf"), "s/a=1|!3");
  EXPECT_EQ(Ini("[include]\npath = other", ".gitconfig"), "include/path=other|!2");
}

TEST(IniTest, WarningsQuoteNothing) {
  const absl::StatusOr<KeySource> source =
      ParseKeySource("a:secret = 1\n b=secret\nc='secret' ;\\\nc=secret\nsecret=\nSecret=1", "f",
                     "/", SourceFormat::kIni);
  ASSERT_TRUE(source.ok());
  EXPECT_EQ(source->warnings.size(), 7U);
  EXPECT_THAT(absl::StrJoin(source->warnings, "\n"), Not(HasSubstr("ecret")));
}

TEST(TomlTest, ALineEndingBackslashTrimsOnlyPlainSpace) {
  for (const std::string kept : {"\u3000", "\u00a0", "\ufeff", "\u00e9", "\u0416", "\U0001F600"}) {
    EXPECT_EQ(Toml("a = \"\"\"x\\ \n\n \t" + kept + " y\"\"\""), "a=x" + kept + " y|");
  }
}

TEST(TomlTest, OtherBackslashesAreLeftAlone) {
  EXPECT_EQ(Toml("a = '''\\\n\u3000'''"), "a=\\\n\u3000|");
  EXPECT_EQ(
      Toml(
          "a = \"\"\"\\\\\n\u3000\"\"\"\"\n\"\u00e9\" = '\\' # \"\"\"\u00e9\\\nc = \"\\\"\u00e9\""),
      "a=\\\n\u3000\"|c=\"\u00e9|\u00e9=\\|");
}

TEST(TomlTest, ACharacterBeyondAsciiOutsideStringsIsNamed) {
  EXPECT_EQ(Toml("a = ''\nb\u00a0=\u30001"), "a=|b=1|!2");
  EXPECT_THAT(Toml("a = '''\n'''\nb = 1\u00e9"), StartsWith("f:3: invalid TOML"));
}

TEST(TomlTest, AssignmentsDoNotPassAsYaml) {
  const auto detected = [](const std::string& text) {
    return KeysAndLines(text, "f", SourceFormat::kDetect);
  };
  EXPECT_THAT(detected("# c\nnote = \"secret: x\""),
              AllOf(StartsWith("f:2: "), HasSubstr("--format toml"), Not(HasSubstr("secret"))));
  EXPECT_EQ(detected("a: 1\nNOTE=one: two"), "NOTE=one=two|a=1|!2");
  EXPECT_EQ(detected("'a=b': 1\nc:\n  d=e: f=g"), "a=b=1|c/d=e=f=g|");
  EXPECT_EQ(KeysAndLines("a=b: 1", "f", SourceFormat::kNested), "a=b=1|");
}

}  // namespace
}  // namespace stele::history
