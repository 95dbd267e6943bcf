// How a release is doing, for commands, the status and the console. Pure.
#pragma once

#include <string>

#include "src/fleet/health/finding.h"
#include "src/fleet/health/outcomes.h"

namespace stele::fleet {

// What the step does to its job, such as `update`. Empty if it does nothing.
std::string WorkOf(const StoredProject& project, const ReleaseStep& step);

// Done when the release has reached its goal, and all its jobs work.
Verdict JudgeRelease(const std::string& name, const StoredProject& project, Observation& seen);

Findings ReleaseFindings(Observation& seen);

}  // namespace stele::fleet
