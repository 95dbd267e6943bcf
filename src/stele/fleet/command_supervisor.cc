#include "src/stele/fleet/command_supervisor.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>

#include "src/base/descriptor.h"
#include "src/command/exit_status.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

bool IsInForegroundOfTerminal() {
  const Descriptor terminal(open("/dev/tty", O_RDONLY | O_CLOEXEC));
  return terminal && tcgetpgrp(terminal.get()) == getpgrp();
}

}  // namespace

void CommandSupervisor::BlockSignals() {
  cli::Interrupt::Block();
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

CommandSupervisor::CommandSupervisor(std::function<void()> before_stop)
    : before_stop_(std::move(before_stop)),
      interrupt_([this](int signal) { return OnSignal(signal); }) {}

absl::Status CommandSupervisor::Run(const Words& command) {
  std::unique_lock lock(mutex_);
  if (stopped_) return cli::Failure(cli::kExitInterrupted, "interrupted before the command ran");
  const absl::StatusOr<cli::ChildProgram> child = cli::ChildProgram::Start(command, {});
  if (!child.ok()) {
    return cli::Failure(cli::kExitError, Printable(std::string(child.status().message())));
  }
  child_ = &*child;
  lock.unlock();
  absl::Status end = child->Wait();
  lock.lock();
  child_ = nullptr;
  return end;
}

bool CommandSupervisor::WaitForSignal(absl::Duration timeout) {
  constexpr absl::Duration kLongest = absl::Hours(24 * 365 * 100);  // clocks overflow beyond it
  std::unique_lock lock(mutex_);
  return signaled_.wait_for(lock, absl::ToChronoNanoseconds(std::min(timeout, kLongest)),
                            [this] { return stopped_; });
}

bool CommandSupervisor::OnSignal(int signal) {
  before_stop_();
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  signaled_.notify_all();
  if (child_ == nullptr) return true;
  // The terminal has sent Ctrl-C to the command too.
  if (signal != SIGINT || !IsInForegroundOfTerminal()) child_->Terminate();
  return false;
}

void PrintNotice(const std::string& text) { std::fprintf(stderr, "%s\n", Printable(text).c_str()); }

}  // namespace stele::fleet
