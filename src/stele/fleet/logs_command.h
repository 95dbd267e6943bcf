// The part of `stele fleet logs` that other commands use.
#pragma once

#include "src/command/session.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// If an instance of the version that a command has written failed, prints its last lines to the
// standard error. Prints nothing if the user may not read them. A log gets only the command that
// shows them.
void PrintFailedOutput(cli::Session& session, const FleetState& state, const Job& written,
                       bool shows_secrets);

}  // namespace stele::fleet
