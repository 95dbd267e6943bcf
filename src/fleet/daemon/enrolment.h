// stele-agent --join: the agent's own user and certificate, and their renewal.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/client/member_follower.h"
#include "src/command/session.h"
#include "src/fleet/daemon/agent_flags.h"

namespace stele::fleet {

// Uses the token unless the agent has used it before, waiting for the cluster if it has no
// certificate yet. Points `global` at the files, and starts a thread that renews them until the
// process ends. REQUIRES: flags.join is not empty, and cli::Interrupt::Block was called.
absl::Status JoinFleet(const AgentFlags& flags, const AgentSettings& settings,
                       cli::GlobalFlags& global);

// Keeps the members' addresses in the state directory, for the agent's next start.
client::MemberMemory RememberMembers(const AgentFlags& flags, const AgentSettings& settings,
                                     const cli::GlobalFlags& global);

}  // namespace stele::fleet
