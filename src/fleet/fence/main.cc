// stele-fence DEADLINE_FILE COMMAND...: the first process of an exclusive container (protocol.h).
// It is linked statically and uses only the C library, because it runs in any image.
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>

#include "src/base/descriptor.h"
#include "src/command/system/deadline.h"
#include "src/fleet/fence/protocol.h"

namespace {

namespace fence = stele::fence;

constexpr int kUsageExit = 2;
constexpr int kCannotRunExit = 127;
constexpr int kSignalExitBase = 128;

int64_t NowMs() {
  timespec now = {};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1'000'000;
}

// 0 if the file cannot be read.
int64_t ReadDeadline(const char* path) {
  const stele::Descriptor file(open(path, O_RDONLY | O_CLOEXEC));
  if (!file) return 0;
  std::array<char, 32> text = {};
  const ssize_t size = read(file.get(), text.data(), text.size() - 1);
  return size > 0 ? std::strtoll(text.data(), nullptr, 10) : 0;
}

int Fenced() {
  std::fputs("stele-fence: stopping, because the host has lost contact with the store\n", stderr);
  return fence::kExitCode;
}

// Passes signals on and reaps orphans until the command ends or the time is over.
int Supervise(const char* path, int64_t deadline, pid_t child, const sigset_t& signals) {
  fence::Countdown countdown({deadline - fence::kGraceMs, deadline});
  while (true) {
    int status = 0;
    for (pid_t ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended != child) continue;
      if (countdown.is_stopping()) return Fenced();
      return WIFSIGNALED(status) ? kSignalExitBase + WTERMSIG(status) : WEXITSTATUS(status);
    }
    if (const int64_t written = ReadDeadline(path); written != 0 && !countdown.is_stopping()) {
      countdown.Move({written - fence::kGraceMs, written});
    }
    const fence::Countdown::Step step = countdown.Advance(NowMs());
    if (step == fence::Countdown::Step::kKill) return Fenced();
    if (step == fence::Countdown::Step::kTerminate) kill(child, SIGTERM);
    const timespec wait = {0, countdown.WaitMs(NowMs()) * 1'000'000};
    const int signal = sigtimedwait(&signals, nullptr, &wait);
    if (signal > 0 && signal != SIGCHLD) kill(child, signal);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fputs("usage: stele-fence DEADLINE_FILE COMMAND...\n", stderr);
    return kUsageExit;
  }
  const int64_t deadline = ReadDeadline(argv[1]);
  if (NowMs() >= deadline - fence::kGraceMs) return Fenced();
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &before);
  const pid_t child = fork();
  if (child > 0) return Supervise(argv[1], deadline, child, all);
  if (child == 0) {
    sigprocmask(SIG_SETMASK, &before, nullptr);
    execvp(argv[2], argv + 2);
  }
  std::perror(argv[2]);
  return kCannotRunExit;
}
