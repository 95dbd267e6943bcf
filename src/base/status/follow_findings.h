// What is wrong with following another cluster. Pure.
#pragma once

#include <optional>
#include <vector>

#include "src/base/status/finding.h"
#include "src/base/status/survey.h"

namespace stele::status {

// The leader's report if it has answered, with the problems of all members. None if the cluster has
// nothing to do with another.
std::optional<stelepb::FollowReport> FollowOf(const Survey& survey);

std::vector<Finding> FollowFindings(const stelepb::FollowReport& report);

// Whether changes of keys and users reach another cluster too.
bool ChangesSource(const stelepb::FollowPlan& plan);

}  // namespace stele::status
