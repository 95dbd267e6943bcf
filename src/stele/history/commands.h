// The commands of `stele` that show, compare, undo and edit configuration.
#pragma once

#include <vector>

#include "src/command/command.h"

namespace stele::history {

std::vector<cli::Command> HistoryCommands();  // history, diff, revert
std::vector<cli::Command> UndoCommands();     // undo
std::vector<cli::Command> FileCommands();     // export, apply
std::vector<cli::Command> EditCommands();     // edit

}  // namespace stele::history
