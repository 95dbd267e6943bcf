#include "src/stele/delivery/supervised_program.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace stele::delivery {

absl::StatusOr<SupervisedProgram> SupervisedProgram::Start(const text::Words& command,
                                                           const text::Words& variables) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const bool has_own_group = isatty(STDIN_FILENO) == 0;
  const absl::StatusOr<cli::ChildProgram> child = cli::ChildProgram::Start(
      command, variables, {.keeps_input = true, .has_own_group = has_own_group});
  if (!child.ok()) return child.status();
  return SupervisedProgram(*child, has_own_group);
}

void SupervisedProgram::Signal(int signal) const {
  if (!end_) kill(child_.pid(), signal);
}

void SupervisedProgram::SignalAll(int signal) const {
  if (!has_own_group_) return Signal(signal);
  kill(-child_.pid(), signal);
}

const std::optional<absl::Status>& SupervisedProgram::Poll() {
  while (true) {
    siginfo_t ended = {};
    if (waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0) {
      return end_;
    }
    if (!end_ && ended.si_pid == child_.pid()) {
      end_ = child_.Wait();
    } else {
      waitpid(ended.si_pid, nullptr, 0);
    }
  }
}

bool SupervisedProgram::IsGone() {
  return Poll().has_value() && (!has_own_group_ || kill(-child_.pid(), 0) != 0);
}

}  // namespace stele::delivery
