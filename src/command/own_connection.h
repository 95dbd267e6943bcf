// The flags with which this run reaches its cluster. A suggested command that changes something
// must repeat them, because the environment may name another cluster.
#pragma once

#include <string>

#include "src/command/flags.h"
#include "src/command/session.h"

namespace stele::cli {

// Called once, before the command runs. Only the flags on the command line count.
void NoteOwnConnection(const GlobalFlags& values, const FlagSet& flags);

// Empty, or flags with a space before each. They never have a password or a token.
std::string OwnConnectionWords();

}  // namespace stele::cli
