// `stele __complete SHELL LINE`, which the completion scripts run for arguments and flags' values.
#pragma once

#include <string>
#include <vector>

#include "src/command/command.h"

namespace stele::completion {

inline constexpr char kCompleteWord[] = "__complete";

// Prints one candidate on each line, among those that the line's user may read. For bash, it prints
// only the rest of each word, escaped. It never asks for a password, and gives up after two
// seconds. The exit code is 3 if the shell should complete the names of files instead.
absl::Status Complete(const std::vector<cli::Command>& commands, const std::string& shell,
                      const std::string& line);

}  // namespace stele::completion
