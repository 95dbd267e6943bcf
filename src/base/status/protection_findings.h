// What `stele status` says about a cluster that lacks the protection that --init asks for.
#pragma once

#include <vector>

#include "src/base/status/finding.h"
#include "src/base/status/survey.h"

namespace stele::status {

bool LacksProtection(const Survey& survey);

std::vector<Finding> ProtectionFindings(const Survey& survey);

}  // namespace stele::status
