// The commands that the fleet adds to `stele`.
#pragma once

#include <vector>

#include "src/client/cli/command.h"

namespace stele::fleet {

std::vector<cli::Command> Commands();

std::vector<cli::Command> ServiceCommands();  // service ...

}  // namespace stele::fleet
