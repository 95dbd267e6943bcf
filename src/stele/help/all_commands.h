// Every command of the program, in the order of its help text.
#pragma once

#include <vector>

#include "src/command/command.h"

namespace stele::cli {

using CommandSource = std::vector<Command> (*)();

// The store's own commands, and those that etcdctl does not have, from `extensions`.
std::vector<Command> AllCommands(CommandSource extensions);

}  // namespace stele::cli
