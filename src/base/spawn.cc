#include "src/base/spawn.h"

#include <fcntl.h>
#include <spawn.h>
#include <unistd.h>

#include <csignal>

#include "src/base/descriptor.h"

namespace stele {

int Spawn(SpawnRequest request, pid_t* pid) {
  std::vector<char*> arguments;
  for (std::string& word : request.words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  const int count = static_cast<int>(request.descriptors.size());
  const Descriptor null(open("/dev/null", O_RDWR | O_CLOEXEC));
  std::vector<Descriptor> copies;  // above the numbers that they get, so that none is overwritten
  for (const int each : request.descriptors) {
    if (!copies.emplace_back(fcntl(each < 0 ? null.get() : each, F_DUPFD_CLOEXEC, count))) {
      return errno;
    }
  }
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  constexpr short kSignals = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
  posix_spawnattr_setflags(&attributes, request.has_own_session ? kSignals | POSIX_SPAWN_SETSID
                                                                : kSignals | POSIX_SPAWN_SETPGROUP);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  int number = 0;
  for (const Descriptor& copy : copies) {
    posix_spawn_file_actions_adddup2(&files, copy.get(), number++);
  }
  posix_spawn_file_actions_addclosefrom_np(&files, count);
  const int error =
      posix_spawnp(pid, request.program.c_str(), &files, &attributes, arguments.data(), environ);
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  return error;
}

}  // namespace stele
