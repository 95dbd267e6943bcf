// The help texts. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/command/command.h"
#include "src/command/flags.h"

namespace stele::cli {

// The daily commands and the names of all others, on one screen.
std::string ShortHelp(const std::vector<Command>& commands);

// All commands whose path starts with `group` (empty: all), and the global flags.
std::string HelpOfGroup(const std::string& group, const std::vector<Command>& commands,
                        const FlagSet& global);

// One command with its own flags and examples.
std::string HelpOf(const Command& command, const FlagSet& own);

}  // namespace stele::cli
