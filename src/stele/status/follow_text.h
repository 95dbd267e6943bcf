// The state of following, for `stele status`, `stele follow` and the console. Pure.
#pragma once

#include <string>

#include "nlohmann/json_fwd.hpp"
#include "src/base/status/follow_findings.h"

namespace stele::status {

// Empty once the source is forgotten.
std::string FollowLine(const stelepb::FollowReport& report);
std::string FollowDetails(const stelepb::FollowReport& report);
nlohmann::json FollowJson(const stelepb::FollowReport& report);

// Such as "loading the snapshot, 40%"; empty if there is no long work.
std::string FollowActivity(const stelepb::FollowReport& report);

}  // namespace stele::status
