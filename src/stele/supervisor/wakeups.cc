#include "src/stele/supervisor/wakeups.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <initializer_list>

#include "src/client/boot_time.h"
#include "src/raft/check.h"

namespace stele::supervisor {
namespace {

void Block(std::initializer_list<int> numbers) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : numbers) sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

}  // namespace

void Wakeups::BlockStopSignals() {
  // A log reader that has gone away must not end the command.
  Block({SIGTERM, SIGINT, SIGCHLD, SIGPIPE});
  // If a parent ignores it, children would end without a signal or an exit status.
  std::signal(SIGCHLD, SIG_DFL);
}

void Wakeups::BlockSignals() {
  BlockStopSignals();
  Block({SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH});
}

Wakeups::Wakeups() : notices_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  sigset_t signals;
  pthread_sigmask(SIG_BLOCK, nullptr, &signals);
  sigdelset(&signals, SIGPIPE);
  signals_ = Descriptor(signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK));
}

void Wakeups::Notify() const { eventfd_write(notices_.get(), 1); }

Wakeups::Signal Wakeups::Next(absl::Duration timeout) const {
  std::array<pollfd, 2> files = {{{signals_.get(), POLLIN, 0}, {notices_.get(), POLLIN, 0}}};
  const timespec limit =
      absl::ToTimespec(std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24)));
  ppoll(files.data(), files.size(), &limit, nullptr);
  if (signalfd_siginfo info = {}; read(signals_.get(), &info, sizeof(info)) == sizeof(info)) {
    return {static_cast<int>(info.ssi_signo), info.ssi_code == SI_KERNEL};
  }
  eventfd_t count = 0;
  eventfd_read(notices_.get(), &count);
  return {};
}

bool Wakeups::WaitForStop(absl::Duration timeout) const {
  const absl::Duration end = client::BootTime() + timeout;
  while (!IsStopSignal(Wait(end - client::BootTime()))) {
    if (client::BootTime() >= end) return false;
  }
  return true;
}

void Wakeups::Fail(const absl::Status& status) const {
  STELE_CHECK(!status.ok());
  const std::lock_guard lock(mutex_);
  if (failure_.ok()) kill(getpid(), SIGTERM);
  failure_.Update(status);
}

absl::Status Wakeups::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

bool IsStopSignal(int signal) { return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT; }

}  // namespace stele::supervisor
