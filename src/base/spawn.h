// Starts a process with default signal settings and only the given descriptors.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace stele {

struct SpawnRequest {
  std::string program;  // searched in PATH unless it has a slash
  std::vector<std::string> words;
  // They become its descriptors 0, 1, 2 and so on; -1 stands for /dev/null.
  std::vector<int> descriptors;
  bool has_own_session = false;  // otherwise only its own process group
};

// Returns 0 or an errno.
int Spawn(SpawnRequest request, pid_t* pid);

}  // namespace stele
