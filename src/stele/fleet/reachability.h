// The last step of a deployment: the agents test the network that its jobs need.
#pragma once

#include "src/fleet/health/finding.h"
#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {

// Prints the first few with their fixes, to the standard error.
void PrintFindings(const char* label, const Findings& findings);

// Fails, with the fix, if a test that began after the call finds one of the jobs cut off.
absl::Status CheckReachable(cli::Session& session, FleetState state, const Strings& jobs);

// Prints the fixes for what the last tests have found, which may explain why the jobs failed.
void WarnOfNetwork(const FleetState& state, const Strings& jobs);

}  // namespace stele::fleet
