// The state of following, for `stele status`, `stele follow` and the console. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "nlohmann/json_fwd.hpp"
#include "src/stele/status/survey.h"
#include "src/stele/status/verdict.h"

namespace stele::status {

// The leader's report if it has answered, with the problems of all members. None if the cluster has
// nothing to do with another.
std::optional<stelepb::FollowReport> FollowOf(const Survey& survey);

// Empty once the source is forgotten.
std::string FollowLine(const stelepb::FollowReport& report);
std::string FollowDetails(const stelepb::FollowReport& report);
nlohmann::json FollowJson(const stelepb::FollowReport& report);
std::vector<Finding> FollowFindings(const stelepb::FollowReport& report);

// Such as "loading the snapshot, 40%"; empty if there is no long work.
std::string FollowActivity(const stelepb::FollowReport& report);

}  // namespace stele::status
