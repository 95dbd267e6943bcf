#include "src/server/enrolment/start_plan.h"

#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace stele::server {
namespace {

TEST(StartPlanTest, Table) {
  using enum OtherHosts;
  using enum StartStep;
  const std::vector<std::pair<StartFacts, StartStep>> rows = {
      {{.has_init = true, .is_first = true, .others = kAllEmpty}, kRunOwnCluster},
      {{.has_init = true, .is_first = true, .others = kSilent}, kWait},
      {{.has_init = true, .is_first = true, .has_data_beside = true, .others = kAllEmpty}, kWait},
      {{.has_init = true,
        .is_first = true,
        .has_data = true,
        .has_data_beside = true,
        .others = kAllEmpty},
       kRunOwnCluster},
      {{.has_init = true, .is_first = true, .others = kOtherCluster}, kWait},
      {{.has_init = true, .is_first = true, .has_token = true, .others = kAllEmpty}, kEnrol},
      {{.has_init = true, .is_first = true, .has_authorities = true}, kWait},
      {{.has_init = true, .is_listed = true, .others = kAllEmpty}, kWait},
      {{.is_first = true, .is_listed = true, .others = kAllEmpty}, kRefuse},
      {{.has_token = true, .has_authorities = true, .has_data = true}, kEnrol},
      {{.has_authorities = true}, kRefuse},
      {{.has_authorities = true, .others = kSameCluster}, kRunOwnCluster},
      {{.is_listed = true, .has_authorities = true}, kRunOwnCluster},
      {{.has_authorities = true, .has_data = true}, kRunOwnCluster},
      {{.has_authorities = true, .has_data = true, .others = kOtherCluster}, kRefuse},
  };
  int number = 0;
  for (const auto& [facts, step] : rows) {
    SCOPED_TRACE(++number);
    EXPECT_EQ(PlanStart(facts), step);
  }
}

}  // namespace
}  // namespace stele::server
