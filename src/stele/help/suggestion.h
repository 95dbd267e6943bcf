// What a mistyped command or flag may have meant. Each result is empty, or a question in a new
// line.
#pragma once

#include <string>
#include <vector>

#include "src/command/command.h"

namespace stele::cli {

std::string SuggestCommand(const std::string& group, const std::string& word,
                           const std::vector<Command>& commands);

// For the first long flag among the words that is unknown, but like a known one.
std::string SuggestFlag(const std::vector<std::string>& words, const FlagSet& flags);

}  // namespace stele::cli
