// All findings of a survey. `stele status` and the console survey every member. For its metrics, a
// member surveys only itself, so the alerts rest on the same rules. Pure.
#pragma once

#include <vector>

#include "absl/time/time.h"
#include "src/base/status/finding.h"
#include "src/base/status/survey.h"

namespace stele::status {

// Problems first.
std::vector<Finding> ClusterFindings(const Survey& survey, absl::Time now);

}  // namespace stele::status
