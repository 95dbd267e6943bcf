#include "src/base/invariants.h"

#include <gtest/gtest.h>

#include <optional>

namespace stele {
namespace {

TEST(InvariantsTest, ChecksTheLivingObjectsOfItsOwnScope) {
  Invariants one;
  Invariants other;
  int of_one = 0;
  int of_other = 0;
  int of_none = 0;
  std::optional<CheckedEachStep> first;
  std::optional<CheckedEachStep> second;
  {
    const Invariants::Scope outer(&one);
    {
      const Invariants::Scope inner(&other);
      second.emplace([&of_other] { ++of_other; });
    }
    first.emplace([&of_one] { ++of_one; });
  }
  const CheckedEachStep outside([&of_none] { ++of_none; });
  one.CheckAll();
  first.reset();
  one.CheckAll();
  EXPECT_EQ(of_one, 1);
  EXPECT_EQ(of_other, 0);
  other.CheckAll();
  EXPECT_EQ(of_other, 1);
  EXPECT_EQ(of_none, 0);
}

}  // namespace
}  // namespace stele
