#include "src/stele/config/list_changes.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

namespace stele::history {
namespace {

using Keys = std::map<std::string, std::string>;

// The key for which `apply` without --prune refuses the file, or "".
std::string Leftover(const Keys& stored, const Keys& wanted) {
  const KeyFile file = {"/", wanted};
  std::vector<client::KeyChange> changes;
  for (const auto& [key, value] : stored) {
    if (wanted.contains(key) || !IsInListOf(file, key)) continue;
    changes.emplace_back().before.emplace().set_key(key);
  }
  for (const auto& [key, value] : wanted) {
    if (stored.contains(key) && stored.at(key) == value) continue;
    changes.emplace_back().after.emplace().set_key(key);
  }
  return FindLeftoverOfList(file, changes).value_or("");
}

TEST(ListChangesTest, OnlyAKeyThatWouldMixTwoListsIsALeftover) {
  struct Case {
    const char* name;
    Keys stored;
    Keys wanted;
    const char* leftover;
  };
  for (const Case& each : std::vector<Case>{
           {"shorter", {{"/l/0", "a"}, {"/l/1", "b"}}, {{"/l/0", "a"}}, "/l/1"},
           {"emptied", {{"/l/0/n", "a"}}, {{"/l", ""}}, "/l/0/n"},
           {"filled", {{"/l", ""}}, {{"/l/0", "a"}}, "/l"},
           {"another item", {{"/l/0/n", "a"}, {"/l/0/role", "x"}}, {{"/l/0/n", "b"}}, "/l/0/role"},
           {"nested", {{"/l/0/m/0", "a"}, {"/l/0/m/1", "b"}}, {{"/l/0/m/0", "a"}}, "/l/0/m/1"},
           {"longer", {{"/l/0/n", "a"}, {"/l/0/pw", "x"}}, {{"/l/0/n", "a"}, {"/l/1/n", "b"}}, ""},
           {"beside the items", {{"/l/note", "x"}}, {{"/l/0", "a"}}, ""},
           {"one item by index", {{"/l/0", "a"}, {"/l/1", "b"}}, {{"/l/1", "c"}}, ""},
           {"IDs", {{"/ids/7", "x"}}, {{"/ids", ""}, {"/ids/8", "y"}}, ""}}) {
    EXPECT_EQ(Leftover(each.stored, each.wanted), each.leftover) << each.name;
  }
}

}  // namespace
}  // namespace stele::history
