// The small languages inside a Compose file: variables, environment files and command lines.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "src/fleet/compose/shell_words.h"
#include "src/fleet/compose/variables.h"

namespace stele::fleet::compose {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string Substituted(const std::string& text, Report& report) {
  return Substitute(text, {{"SET", "v"}, {"EMPTY", ""}, {"DOLLAR", "$SET"}}, {"f", 3}, report);
}

TEST(ComposeVariablesTest, SubstitutesEveryForm) {
  const StringMap cases = {
      {"$SET/${SET}x", "v/vx"},
      {"$$SET $$$SET $${SET}", "$SET $v ${SET}"},
      {"5$ $1 $(date) $", "5$ $1 $(date) $"},
      {"${SET:-d} ${EMPTY:-d} ${UNSET:-d}", "v d d"},
      {"${SET-d} ${EMPTY-d} ${UNSET-d}", "v  d"},
      {"${SET:+r} ${EMPTY:+r} ${UNSET:+r}", "r  "},
      {"${SET+r} ${EMPTY+r} ${UNSET+r}", "r r "},
      {"${SET:?m}${EMPTY?m}", "v"},
      {"${UNSET:-${EMPTY:-${SET}}}!", "v!"},
      {"${SET:-${UNSET:?unused} $UNSET}", "v"},
      {R"(${UNSET:-{"a":{}}} })", R"({"a":{}} })"},
      {"$DOLLAR", "$SET"},
  };
  for (const auto& [text, expected] : cases) {
    Report report;
    EXPECT_EQ(Substituted(text, report), expected) << text;
    EXPECT_TRUE(report.status().ok()) << report.status();
    EXPECT_THAT(report.warnings(), IsEmpty()) << text;
  }
}

TEST(ComposeVariablesTest, ReportsErrors) {
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += "${A:-";
  const StringMap cases = {
      {"${EMPTY:?give $SET}", "\"EMPTY\" is required: give v"},
      {"${UNSET}", "f:3: variable \"UNSET\" is not set"},
      {"a$UNSET.b", "f:3: a $NAME names a variable that is not set"},
      {"${UNSET?}", "\"UNSET\" is required: set it"},
      {"${SET/a/b}", "invalid substitution"},
      {"${}", "invalid substitution"},
      {"${SET", "invalid substitution"},
      {"${SET:-x", "not closed"},
      {deep, "nested"},
  };
  for (const auto& [text, expected] : cases) {
    Report report;
    Substituted(text, report);
    EXPECT_THAT(std::string(report.status().message()), HasSubstr(expected));
  }
}

TEST(ComposeEnvFileTest, FollowsTheSyntaxOfCompose) {
  Report report;
  StringMap values;
  ParseEnvFile(R"(# comment
A=1 # comment
  export B = two#2
C="x # y\t\"$A\" \$A" # comment
D='$A\t\'q\''
E: ${OUTER}-$A
F="two
lines"
G=
OUTER=inner
H=$OUTER
INHERITED
MISSING
I=a\tb)",
               "f", EnvFormat::kCompose, {{"OUTER", "o"}, {"INHERITED", "i"}}, values, report);
  EXPECT_TRUE(report.status().ok()) << report.status();
  EXPECT_EQ(values, (StringMap{{"A", "1"},
                               {"B", "two#2"},
                               {"C", "x # y\t\"1\" $A"},
                               {"D", "$A\\t'q'"},
                               {"E", "o-1"},
                               {"F", "two\nlines"},
                               {"G", ""},
                               {"OUTER", "inner"},
                               {"H", "o"},
                               {"INHERITED", "i"},
                               {"I", "a\\tb"}}));
}

TEST(ComposeEnvFileTest, ReportsLinesWithoutShowingThem) {
  Report report;
  StringMap values;
  ParseEnvFile("A=1\nsecret words\nB=\"secret\"x\nC='secret\n", "f", EnvFormat::kCompose, {},
               values, report);
  EXPECT_THAT(std::string(report.status().message()),
              ::testing::AllOf(HasSubstr("f:2: expected"), HasSubstr("f:3: text follows"),
                               HasSubstr("f:4: the quote"), ::testing::Not(HasSubstr("secret"))));
}

TEST(ComposeEnvFileTest, BoundsValuesThatDouble) {
  std::string text = "A=x\n";
  for (int i = 0; i < 60; ++i) text += "A=$A$A\n";
  Report report;
  StringMap values;
  ParseEnvFile(text, "f", EnvFormat::kCompose, {}, values, report);
  EXPECT_THAT(std::string(report.status().message()), HasSubstr("larger than"));
}

TEST(ComposeShellWordsTest, SplitsLikeAShell) {
  const auto split = SplitShellWords("  a\\ b 'c \\d;'\"e \\\" \\f\" '' \\\n $x *\n");
  ASSERT_TRUE(split.ok());
  EXPECT_THAT(split->words, ElementsAre("a b", "c \\d;e \" \\f", "", "$x", "*"));
  EXPECT_FALSE(split->has_operator);
  EXPECT_TRUE(SplitShellWords("a && b")->has_operator);
  EXPECT_FALSE(SplitShellWords("echo it's").ok());
}

}  // namespace
}  // namespace stele::fleet::compose
