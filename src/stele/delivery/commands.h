// The commands of `stele` that deliver configuration to programs.
#pragma once

#include <vector>

#include "src/command/command.h"

namespace stele::delivery {

std::vector<cli::Command> ExecCommands();    // exec
std::vector<cli::Command> RenderCommands();  // render

}  // namespace stele::delivery
