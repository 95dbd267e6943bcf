// Questions to the person at the terminal.
#pragma once

#include <string>

namespace stele::cli {

// Whether the standard input is a terminal.
bool HasTerminal();

bool IsAnsweredWithYes(const std::string& question);

}  // namespace stele::cli
