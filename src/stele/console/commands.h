// The command `stele console`.
#pragma once

#include <vector>

#include "src/command/command.h"
#include "src/stele/console/added_calls.h"

namespace stele::console {

std::vector<cli::Command> Commands(MakeCalls make_calls);

}  // namespace stele::console
