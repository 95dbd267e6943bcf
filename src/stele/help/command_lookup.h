// Finds the command that the words of a command line name.
#pragma once

#include <string>
#include <vector>

#include "src/command/command.h"

namespace stele::cli {

struct Lookup {
  const Command* command = nullptr;
  // Without a command: the words that name a group, and the next one, if any, which names nothing.
  std::string group;
  std::string unknown;
};

// Removes the words that name the command or its group. `global` tells flags' values from words.
//
// etcdctl's commands can be abbreviated as in etcdctl. Stele's own must be typed in full.
Lookup TakeCommand(const std::vector<Command>& commands, const FlagSet& global,
                   std::vector<std::string>* words);

// The words that can follow those of `group`, which may be empty or a command itself.
std::vector<std::string> WordsAfter(const std::string& group, const std::vector<Command>& commands);

}  // namespace stele::cli
