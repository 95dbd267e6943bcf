// The commands of `stele` that deliver configuration to programs.
#pragma once

#include <vector>

#include "src/command/runner.h"
#include "src/stele/config/commands.h"

namespace stele::delivery {

std::vector<cli::Command> ExecCommands();     // exec
std::vector<cli::Command> RenderCommands();   // render
std::vector<cli::Command> RolloutCommands();  // rollout ...

// See history::RolloutWaiter.
absl::Status CheckRolloutAccess(const client::Caller& caller,
                                const history::AwaitedRollouts& awaited,
                                std::vector<cli::KeyGrant> needed);
// Prints the progress until the replicas have taken or refused the present keys.
absl::Status AwaitRollouts(const client::Caller& caller, const history::AwaitedRollouts& awaited);

}  // namespace stele::delivery
