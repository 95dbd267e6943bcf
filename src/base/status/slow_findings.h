// Which member is slow, and whether its disk, its CPU or its network is the cause. Pure.
#pragma once

#include <vector>

#include "src/base/status/finding.h"
#include "src/base/status/survey.h"

namespace stele::status {

// Such a member answers, but cannot help to commit a write.
bool HasHungDisk(const stelepb::ReportResponse& report);

// Only a hang is a problem. A slow member still counts for the quorum, and a script that waits
// for a healthy cluster must not fail because the hardware is modest or busy.
std::vector<Finding> SlowFindings(const Survey& survey);

}  // namespace stele::status
