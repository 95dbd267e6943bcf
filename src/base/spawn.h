// Starts a program, with no signal blocked.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace stele {

// In a group or session of its own, it has only the given descriptors, and SIGPIPE ends it.
enum class SpawnAs : std::uint8_t {
  kOwnGroup,
  kOwnSession,
  // As a shell would: it shares our group, and inherits ignored signals and further descriptors.
  kUsersProgram,
};

struct SpawnRequest {
  std::string program;  // searched in PATH unless it has a slash
  std::vector<std::string> words;
  // They become its descriptors 0, 1, 2 and so on; -1 stands for /dev/null.
  std::vector<int> descriptors;
  SpawnAs role = SpawnAs::kOwnGroup;
  std::vector<std::string> variables = {};  // NAME=value; they replace ours of the same name
};

// Returns 0 or an errno.
int Spawn(SpawnRequest request, pid_t* pid);

}  // namespace stele
