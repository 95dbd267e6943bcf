// What a long-running command does with its password or token: it keeps them from the programs that
// it runs, and it ends when the store no longer accepts them.
#pragma once

#include <functional>
#include <optional>

#include "src/command/runner.h"
#include "src/stele/supervisor/wakeups.h"

namespace stele::supervisor {

using Preparation = std::function<cli::Runner(cli::FlagSet&)>;

// Adds --pass-credentials to a command. Without that flag, the variables with the user, password
// and token are removed from the environment before the command runs, except under the name
// etcdctl. `before_program` is for FlagSet::TakeProgramAfter, and none if the arguments have no
// program.
Preparation WithholdingCredentials(Preparation prepare,
                                   std::optional<cli::Arguments> before_program = cli::Arguments());

// Calls Wakeups::Fail and returns true if `status` shows that this process can never log in again.
// A missing permission or certificate does not count, because both can be supplied while it runs.
bool EndIfLockedOut(const client::Caller& caller, const absl::Status& status,
                    const Wakeups& wakeups);

}  // namespace stele::supervisor
