// The command `stele console`.
#pragma once

#include <vector>

#include "src/client/cli/command.h"

namespace stele::console {

std::vector<cli::Command> Commands();

}  // namespace stele::console
