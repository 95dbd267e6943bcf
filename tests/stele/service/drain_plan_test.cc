#include "src/stele/service/drain_plan.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/client/service_json.h"

namespace stele::service {
namespace {

enum class Kind { kReady, kFailing, kDrained, kCrashed, kWithoutLease };

struct Placed {
  std::string host;
  Kind kind;
};

// The instances of `web`, which are named by their places in the list.
ServiceSurvey SurveyOf(const std::vector<Placed>& instances) {
  ServiceSurvey survey = {{std::string(kDefaultDomain)}};
  int number = 0;
  for (const auto& [host, kind] : instances) {
    const client::ServiceInstance instance = {"web", "10.0.0.1", ++number};
    const std::string key = ServiceKey(kDefaultDomain, "web", absl::StrCat(number));
    const auto health =
        kind == Kind::kFailing ? client::ServiceHealth::kFailing : client::ServiceHealth::kReady;
    const std::string report = client::ReportJson(instance, {health, "", absl::UnixEpoch(), host});
    if (kind == Kind::kReady || kind == Kind::kWithoutLease) {
      survey.keys.Set({key, client::RecordJson(instance), 1, 1, kind == Kind::kReady ? 7 : 0});
    }
    if (kind == Kind::kCrashed) survey.keys.Set({kHealthRoot + key + kExpectedSuffix, report});
    if (kind <= Kind::kDrained) survey.keys.Set({kHealthRoot + key, report, 1, 1, 7});
    if (kind == Kind::kDrained) {
      survey.keys.Set({kHealthRoot + key + kDrainSuffix, EncodeDrain({})});
    }
  }
  survey.instances = JudgeInstances(survey.keys, survey.problems);
  return survey;
}

TEST(DrainPlanTest, AServiceKeepsAReadyInstance) {
  using enum Kind;
  constexpr int kRefused = -1;
  struct Row {
    std::vector<Placed> instances;
    DrainTarget target;
    int transactions;
  };
  int number = 0;
  for (const Row& row : std::vector<Row>{
           {{{"a", kReady}}, {"web", "1"}, kRefused},
           {{{"a", kReady}, {"b", kReady}}, {"web", "1"}, 1},
           {{{"a", kReady}, {"b", kFailing}}, {"web", "1"}, kRefused},
           {{{"a", kFailing}}, {"web", "1"}, 1},
           {{{"a", kDrained}}, {"web", "1"}, 0},
           {{{"a", kWithoutLease}, {"b", kReady}}, {"web", "1"}, 0},
           {{{"a", kReady}, {"a", kReady}}, {"web", "", {"a"}}, kRefused},
           {{{"a", kReady}, {"a", kReady}}, {"", "", {"a"}}, 3},
           {{{"a", kReady}, {"b", kCrashed}}, {"", "", {"a"}}, kRefused},
           {{{"a", kReady}, {"b", kDrained}}, {"", "", {"a"}}, kRefused},
           {{{"a", kReady}, {"b", kReady}}, {"", "", {"a", "b"}}, kRefused},
           {{{"a", kReady}, {"b", kReady}, {"c", kReady}}, {"web", "", {"a", "b"}}, 2}}) {
    SCOPED_TRACE(number++);
    const ServiceSurvey survey = SurveyOf(row.instances);
    const Instances meant = InstancesOf(row.target, survey).value();
    const auto plan = PlanDrain(row.target, survey, meant, {}, /*allows_outage=*/false);
    EXPECT_EQ(plan.ok() ? std::ssize(*plan) : kRefused, row.transactions);
    EXPECT_TRUE(PlanDrain(row.target, survey, meant, {}, /*allows_outage=*/true).ok());
  }
}

TEST(DrainPlanTest, TheOutcomeIsThePresentState) {
  struct Row {
    Kind kind;
    bool is_drained;
    bool is_back;
  };
  const DrainTarget host = {.hosts = {"a"}};
  for (const Row& row : {Row{Kind::kReady, false, true},
                         {Kind::kFailing, false, false},
                         {Kind::kDrained, true, false},
                         {Kind::kCrashed, true, false}}) {
    const Instances meant = InstancesOf(host, SurveyOf({{"a", row.kind}})).value();
    EXPECT_EQ(DrainFailures(host, meant).empty(), row.is_drained) << static_cast<int>(row.kind);
    EXPECT_EQ(UndrainFailures(host, meant).empty(), row.is_back) << static_cast<int>(row.kind);
  }
}

}  // namespace
}  // namespace stele::service
