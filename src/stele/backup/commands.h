// The commands of continuous backup.
#pragma once

#include <vector>

#include "src/command/command.h"

namespace stele::backup {

std::vector<cli::Command> Commands();

cli::Runner PrepareEnable(cli::FlagSet& flags);
cli::Runner PrepareVerify(cli::FlagSet& flags);

}  // namespace stele::backup
