#include "src/base/spawn.h"

#include <fcntl.h>
#include <spawn.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <string_view>

#include "src/base/descriptor.h"

namespace stele {
namespace {

std::vector<std::string> EnvironmentWith(const std::vector<std::string>& variables) {
  std::vector<std::string> all = variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const std::string_view name = text.substr(0, text.find('=') + 1);
    const auto replaces = [name](const std::string& ours) { return ours.starts_with(name); };
    if (std::ranges::none_of(variables, replaces)) all.emplace_back(text);
  }
  return all;
}

std::vector<char*> Pointers(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (std::string& text : texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

int Spawn(SpawnRequest request, pid_t* pid) {
  const bool is_detached = request.role != SpawnAs::kUsersProgram;
  const int count = static_cast<int>(request.descriptors.size());
  const Descriptor null(open("/dev/null", O_RDWR | O_CLOEXEC));
  std::vector<Descriptor> copies;  // above the numbers that they get, so that none is overwritten
  for (const int each : request.descriptors) {
    // It may be closed, and a user's program then finds it closed too.
    if (!is_detached && each == std::ssize(copies)) {
      copies.emplace_back();
    } else if (!copies.emplace_back(fcntl(each < 0 ? null.get() : each, F_DUPFD_CLOEXEC, count))) {
      return errno;
    }
  }
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  if (is_detached) sigaddset(&signals, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  short flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
  if (request.role == SpawnAs::kOwnGroup) flags |= POSIX_SPAWN_SETPGROUP;
  if (request.role == SpawnAs::kOwnSession) flags |= POSIX_SPAWN_SETSID;
  posix_spawnattr_setflags(&attributes, flags);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  int number = 0;
  for (const Descriptor& copy : copies) {
    if (copy) posix_spawn_file_actions_adddup2(&files, copy.get(), number);
    ++number;
  }
  if (is_detached) posix_spawn_file_actions_addclosefrom_np(&files, count);
  std::vector<std::string> environment = EnvironmentWith(request.variables);
  const int error = posix_spawnp(pid, request.program.c_str(), &files, &attributes,
                                 Pointers(request.words).data(), Pointers(environment).data());
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  return error;
}

}  // namespace stele
