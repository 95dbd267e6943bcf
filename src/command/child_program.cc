#include "src/command/child_program.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/spawn.h"
#include "src/command/exit_status.h"
#include "src/command/go_text.h"

namespace stele::cli {
namespace {

std::string Reason(const std::string& program, int error) {
  if (error == ENOENT && !absl::StrContains(program, "/")) {
    return absl::StrCat("exec: ", Quote(program), ": executable file not found in $PATH");
  }
  return absl::StrCat(
      "fork/exec ", program, ": ",
      absl::AsciiStrToLower(std::strerror(error)));  // NOLINT(concurrency-mt-unsafe)
}

// The word may be a variable or a whole command line, whose rest may be a secret.
std::string ReasonWithoutSecrets(const std::string& word, int error) {
  const size_t end = word.find_first_of("= \t\n");
  if (end == std::string::npos) return Reason(word, error);
  return Reason(word.substr(0, end + 1) + "...", error) +
         "; write `env` before NAME=VALUE, and `sh -c` before a command in quotes";
}

}  // namespace

absl::StatusOr<ChildProgram> ChildProgram::Start(std::vector<std::string> words,
                                                 const std::vector<std::string>& variables,
                                                 ChildOptions options) {
  // What we are given is not for the program: it could be the list that a shell's loop reads.
  const std::vector<int> descriptors = {options.keeps_input ? STDIN_FILENO : -1,
                                        options.writes_to_errors ? STDERR_FILENO : STDOUT_FILENO};
  pid_t pid = 0;
  const int error = Spawn({words[0], words, descriptors, SpawnAs::kUsersProgram, variables}, &pid);
  if (error != 0) return absl::NotFoundError(ReasonWithoutSecrets(words[0], error));
  return ChildProgram(pid);
}

absl::Status ChildProgram::Wait() const {
  int ended = 0;
  while (waitpid(pid_, &ended, 0) < 0 && errno == EINTR) {
  }
  return StatusOfEnd(ended);
}

absl::Status StatusOfEnd(int ended) {
  if (WIFSIGNALED(ended)) {
    constexpr int kShellSignalBase = 128;
    const int signal = WTERMSIG(ended);
    const char* const name = sigdescr_np(signal);  // null for a real-time signal
    return Failure(static_cast<ExitCode>(kShellSignalBase + signal),
                   absl::StrCat("signal: ", name == nullptr ? absl::StrCat(signal)
                                                            : absl::AsciiStrToLower(name)));
  }
  const int code = WEXITSTATUS(ended);
  if (code == 0) return absl::OkStatus();
  return Failure(static_cast<ExitCode>(code), absl::StrCat("exit status ", code));
}

}  // namespace stele::cli
