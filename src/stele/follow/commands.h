// stele follow status, promote, back and finish.
#pragma once

#include <vector>

#include "src/command/command.h"

namespace stele::follow {

std::vector<cli::Command> Commands();

}  // namespace stele::follow
