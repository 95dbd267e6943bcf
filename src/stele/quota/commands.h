// stele quota set, list and delete.
#pragma once

#include <vector>

#include "src/command/command.h"

namespace stele::quota {

std::vector<cli::Command> Commands();

}  // namespace stele::quota
