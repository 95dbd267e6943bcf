#include "src/base/status_macros.h"

#include <memory>
#include <vector>

#include "gtest/gtest.h"

namespace stele {
namespace {

// Each step records its number, and the one with the number `failing` fails.
struct Steps {
  absl::Status Run(int number) {
    done.push_back(number);
    return number == failing ? absl::DataLossError("step") : absl::OkStatus();
  }
  absl::StatusOr<std::unique_ptr<int>> Make(int number) {
    STELE_TRY(Run(number));
    return std::make_unique<int>(number);
  }
  absl::StatusOr<int> Sum() {
    STELE_TRY(Run(1));
    STELE_TRY_ASSIGN(const std::unique_ptr<int> first, Make(2));
    STELE_TRY_ASSIGN(const auto second, Make(3));
    return *first + *second;
  }

  int failing = 0;
  std::vector<int> done = {};
};

TEST(StatusMacrosTest, EvaluateEachExpressionOnceAndMoveItsValue) {
  Steps steps;
  EXPECT_EQ(steps.Sum().value_or(0), 5);
  EXPECT_EQ(steps.done, std::vector({1, 2, 3}));
}

TEST(StatusMacrosTest, ReturnTheFirstErrorUnchanged) {
  for (const int failing : {1, 2, 3}) {
    Steps steps{failing};
    EXPECT_EQ(steps.Sum().status(), absl::DataLossError("step"));
    EXPECT_EQ(steps.done.back(), failing);
  }
}

}  // namespace
}  // namespace stele
