#include "src/stele/delivery/wakeups.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>

namespace stele::delivery {
namespace {

sigset_t AwaitedSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGCHLD}) {
    sigaddset(&signals, signal);
  }
  return signals;
}

}  // namespace

void Wakeups::BlockSignals() {
  sigset_t signals = AwaitedSignals();
  // A log reader that has gone away must not end the command.
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  // If a parent ignores it, children would end without a signal or an exit status.
  std::signal(SIGCHLD, SIG_DFL);
}

Wakeups::Wakeups() : notices_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  const sigset_t signals = AwaitedSignals();
  signals_ = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

Wakeups::~Wakeups() {
  close(signals_);
  close(notices_);
}

void Wakeups::Notify() const { eventfd_write(notices_, 1); }

int Wakeups::Wait(absl::Duration timeout) const {
  std::array<pollfd, 2> files = {{{signals_, POLLIN, 0}, {notices_, POLLIN, 0}}};
  const timespec limit =
      absl::ToTimespec(std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24)));
  ppoll(files.data(), files.size(), &limit, nullptr);
  if (signalfd_siginfo info = {}; read(signals_, &info, sizeof(info)) == sizeof(info)) {
    return static_cast<int>(info.ssi_signo);
  }
  eventfd_t count = 0;
  eventfd_read(notices_, &count);
  return 0;
}

bool IsStopSignal(int signal) { return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT; }

}  // namespace stele::delivery
