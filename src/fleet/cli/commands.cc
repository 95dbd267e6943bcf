#include "src/fleet/cli/commands.h"

namespace stele::fleet {

std::vector<cli::Command> Commands() { return ServiceCommands(); }

}  // namespace stele::fleet
