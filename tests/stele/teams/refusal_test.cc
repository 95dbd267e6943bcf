#include "src/command/refusal.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "src/command/grants.h"
#include "src/command/own_grants.h"
#include "src/command/runner.h"

namespace stele::cli {
namespace {

std::string DeniedRead() {
  return std::string(WithGrantAdvice(DeniedError(), {KeyGrant::Read("/a b/")}).message());
}

TEST(RefusalTest, NamesTheGrantOrTheRootRole) {
  EXPECT_EQ(CompleteRefusal(DeniedRead()),
            "etcdserver: permission denied\nAs root, allow it for a role of this user; every user "
            "of that role gains it: stele role grant-permission ROLE read --prefix '/a b/'");
  EXPECT_EQ(CompleteRefusal("etcdserver: permission denied"),
            "etcdserver: permission denied\nThis command needs a user with the root role.");
}

TEST(RefusalTest, ArgumentsAreSafeForShellsAndTerminals) {
  EXPECT_EQ(AsArgument("/a/b"), "/a/b");
  EXPECT_EQ(AsArgument("$(x)'"), R"('$(x)'\''')");
  EXPECT_EQ(AsArgument("a\x1b'\\"), R"($'a\x1b\'\\')");
}

TEST(PartsWithinTest, CutsAndJoinsRanges) {
  using client::KeyRange;
  const auto parts = [](const std::vector<KeyRange>& ranges, const KeyRange& whole) {
    std::string text;
    for (const KeyRange& part : PartsWithin(ranges, whole)) text += part.key + "-" + part.end + " ";
    return AsArgument(text);
  };
  EXPECT_EQ(parts({{"a", "c"}, {"b", "d"}, {"d", "e"}, {"f", "z"}}, {"b", "g"}), "'b-e f-g '");
  EXPECT_EQ(parts({{"a", "z"}, {"b", "c"}}, KeyRange::All()), "'a-z '");
  EXPECT_EQ(parts({KeyRange::One("a"), KeyRange::From("c"), {"d", "e"}}, KeyRange::All()),
            R"($'a-a\x00 c-\x00 ')");
  EXPECT_EQ(parts({{"a", "b"}}, KeyRange::One("b")), "''");
}

}  // namespace
}  // namespace stele::cli
