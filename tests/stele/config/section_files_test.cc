// INI and TOML files, as `stele apply` reads them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "src/stele/config/key_source.h"

namespace stele::history {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// "name=value|" for each key, or the error.
std::string Listed(const std::string& format, const std::string& text) {
  const absl::StatusOr<KeyFile> keys = ParseKeys(text, {"f", "", format});
  if (!keys.ok()) return std::string(keys.status().message());
  std::string listed;
  for (const auto& [key, value] : keys->values) absl::StrAppend(&listed, key, "=", value, "|");
  return listed;
}

std::string Toml(const std::string& text) { return Listed("toml", text); }

struct IniCase {
  const char* format;
  const char* text;
  const char* result;
};

TEST(IniTest, EveryDialectReadsPlainIniAlike) {
  for (const char* format :
       {"ini", "mysql", "php", "samba", "systemd", "git", "python", "dotnet"}) {
    EXPECT_EQ(Listed(format,
                     "top=1\n; c\n[db] ; c\n\tHost = a b\n\t# c\n\turl=x://y:1/?a=%m\n[m]\ne "
                     "=\n[db]\nzip=010"),
              "db/Host=a b|db/url=x://y:1/?a=%m|db/zip=010|m/e=|top=1|")
        << format;
  }
}

TEST(IniTest, PlainIniRefusesALineOnWhichDialectsDiffer) {
  for (const char* line : {"b = secret ; c", "b = secret#c", "b = \"secret\"", "b = 'secret'",
                           "b = secret\\", "b = secret  c", "secret", "b: secret",
                           "b:secret=", "  b = secret", "a = secret", "!include secret"}) {
    EXPECT_THAT(
        Listed("ini", absl::StrCat("[s]\na = 1\n", line)),
        AllOf(StartsWith("f:3: "), HasSubstr("--format mysql, php"), Not(HasSubstr("secret"))));
  }
}

TEST(IniTest, ADialectGivesWhatItsProgramReads) {
  for (const IniCase& each : std::initializer_list<IniCase>{
           {"mysql", "[s]\nport=1\n  skip-a\nskip-b # see: x=y", "s/port=1|s/skip-a=|s/skip-b=|"},
           {"mysql", "a=x#y\nb=\"x#y\" # z\nc=x;y\nd=x\\ty\\q\\s", "a=x|b=x#y|c=x;y|d=x\ty\\q |"},
           {"mysql", "bind-address=a\nbind-address=b", "bind-address=b|"},
           {"mysql", "binlog_do_db=a\nbinlog_do_db=b", "binlog_do_db/0=a|binlog_do_db/1=b|"},
           {"mysql", "[s]\n!includedir /a\n!includedir /b", "!includedir/0=/a|!includedir/1=/b|"},
           {"php", "a = 256M ; why\nb = \"x;\\\"y\"\nc = 'x\\y'\nd = x#y",
            "a=256M|b=x;\"y|c=x\\y|d=x#y|"},
           {"php", "a = E_ALL & ~E_NOTICE\nb = 1\nb = On", "a=E_ALL & ~E_NOTICE|b=On|"},
           {"php", "extension=a\nextension=b\nl[]=1\nl[]=2",
            "extension/0=a|extension/1=b|l[]/0=1|l[]/1=2|"},
           {"samba", "fruit:time machine = yes ; no\nchat = a\\sb",
            "chat=a\\sb|fruit:time machine=yes ; no|"},
           {"samba", "users = a \\\n    b\\\nc\nx = 1\n  x = 2", "users=a bc|x=2|"},
           {"systemd", "ExecStart=a\\\n# c\n--b=\"1\"\\\n[c]\nUser=u\\\\\nx=#",
            R"(ExecStart=a --b="1" [c]|User=u\\|x=#|)"},
           {"systemd", "After=a\nAfter=b\nExecStart=c\nExecStart=\nExecStart=d",
            "After/0=a|After/1=b|ExecStart/0=|ExecStart/1=d|"},
           {"git", "[core]\n\tbare\n\tpager = \"a ;\" b\\t ; c\\\n\tx =",
            "core/bare=true|core/pager=a ; b\t|core/x=|"},
           {"git", "l = \"log \\\n #1\" # c", "l=log  #1|"},
           {"git", "[remote \"o\"]\nfetch = a\nfetch = b",
            R"(remote "o"/fetch/0=a|remote "o"/fetch/1=b|)"},
           {"python", "l =\n  a\n\n  # c\n  b = 1\n\nurl: x://y?a=b ; c",
            "l=\na\n\nb = 1|url=x://y?a=b ; c|"},
           {"dotnet", "/ c\nLog:Level=\"Info\"\ndb=a;b", "Log:Level=Info|db=a;b|"}}) {
    EXPECT_EQ(Listed(each.format, each.text), each.result) << each.format;
  }
}

TEST(IniTest, ADialectRefusesWhatItCannotReadAndQuotesNothing) {
  for (const IniCase& each : std::initializer_list<IniCase>{
           {"mysql", "a=1\npassword secret", "not `name = value`"},
           {"mysql", "a=1\npassword:secret==", "has a colon"},
           {"mysql", "max_size=1\nmax-size=secret", "another spelling"},
           {"php", "a=1\nb=\"secret", "a quote"},
           {"php", "a=1\nb=\"secret\" \"c\"", "a quote"},
           {"git", "a=1\nb=\"secret", "a quote"},
           {"samba", "a=1\nb=secret\\ \nc", "its very end"},
           {"systemd", "Restart=no\nRestart=secret", "repeats that in line 1"},
           {"python", "a=1\na=secret", "repeats that in line 1"},
           {"python", "a=1\nsecret", "not `name = value`"},
           {"ini", "a=1\n[secret", "`[section]`"},
           {"ini", "a=1\n[s] b = secret", "`[section]`"},
           {"ini", "a=1\n= secret", "no name"},
           {"ini", "a=1\nb\u00a0= secret", "no-break space"}}) {
    EXPECT_THAT(Listed(each.format, each.text),
                AllOf(StartsWith("f:2: "), HasSubstr(each.result), Not(HasSubstr("secret"))));
  }
}

// Their lists would not line up if one section lacks a name.
TEST(IniTest, SectionsOfOneNameAreNotMergedIntoLists) {
  EXPECT_THAT(Listed("systemd", "[Address]\nAddress=a\n[Address]\nLabel=d\nAddress=b"),
              AllOf(StartsWith("f:5: "), HasSubstr("section")));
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
  EXPECT_THAT(Toml("a = ''\nb\u00a0=\u30001"),
              AllOf(StartsWith("f:2: "), HasSubstr("plain spaces")));
  EXPECT_THAT(Toml("a = '''\n'''\nb = 1\u00e9"), StartsWith("f:3: invalid TOML"));
}

TEST(TomlTest, AssignmentsDoNotPassAsYaml) {
  for (const char* text :
       {"# c\nnote = \"secret: x\"", "a: 1\nNOTE=secret: two", "env:\n- A=secret: b"}) {
    EXPECT_THAT(Listed("yaml", text),
                AllOf(StartsWith("f:2: "), HasSubstr("--format toml"), Not(HasSubstr("secret"))));
  }
  EXPECT_EQ(Listed("yaml", "'a=b': 1\nc: f=g"), "a=b=1|c=f=g|");
}

}  // namespace
}  // namespace stele::history
