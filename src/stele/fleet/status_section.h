// The fleet's findings in the form of `stele status`.
#pragma once

#include <optional>

#include "src/fleet/health/finding.h"
#include "src/stele/status/fleet_section.h"

namespace stele::fleet {

// Each command of the fix is on an indented line of its own.
status::Finding PrintableFinding(const Finding& finding);

// See status::ReadFleet.
std::optional<status::FleetSection> ReadStatusSection(client::Client& client);

}  // namespace stele::fleet
