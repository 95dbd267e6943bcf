#include "src/stele/supervisor/keeper.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <set>
#include <utility>

#include "src/base/descriptor.h"
#include "src/client/boot_time.h"
#include "src/command/system/files.h"
#include "src/stele/supervisor/descendants.h"

namespace stele::supervisor {
namespace {

using stele::fence::Countdown;

std::int64_t BootMs() { return absl::ToInt64Milliseconds(client::BootTime()); }

// Tells a nested keeper that a deadline has come. Its own supervisor might first wait for the
// store.
int DeadlineSignal() { return SIGRTMIN; }

// So that killing the supervisor by its name or its command line spares the keeper.
void RenameToKeeper() {
  prctl(PR_SET_NAME, kKeeperName.data());
  const std::string line = stele::ContentOf("/proc/self/cmdline");
  // They differ if a loader or an emulator has started the program.
  if (line.size() <= kKeeperName.size() ||
      line.substr(0, line.find('\0')) != program_invocation_name) {
    return;
  }
  std::fill_n(program_invocation_name, line.size(), '\0');
  kKeeperName.copy(program_invocation_name, kKeeperName.size());
}

// Copies of the supervisor's connections would keep them open.
void CloseSupervisorFiles(int kept) {
  for (const int fd : NumberedEntries("/proc/self/fd")) {
    const Descriptor closed(fd != kept && fcntl(fd, F_GETFD) == FD_CLOEXEC ? fd : -1);
  }
}

class Keeper {
 public:
  Keeper(const Launch& launch, int socket)
      : launch_(launch), socket_(socket), countdown_(launch.deadline) {}

  void Run() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    const Descriptor signals(signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK));
    if (!Start()) return Report();
    // The program stays in the supervisor's job. What stops or kills that job must miss the keeper.
    setsid();
    while (Reap()) {
      TakeOrders();
      if (spares_leftovers_) break;
      Enforce();
      std::array<pollfd, 2> files = {{{signals.get(), POLLIN, 0}, {socket_, POLLIN, 0}}};
      const std::int64_t wait = is_killing_ ? 10 : countdown_.WaitMs(BootMs());
      poll(files.data(), files.size(), static_cast<int>(wait));
      for (signalfd_siginfo info = {}; read(signals.get(), &info, sizeof(info)) > 0;) {
        if (std::cmp_equal(info.ssi_signo, DeadlineSignal())) {
          TerminateNow();
        } else if (info.ssi_code == SI_USER && std::cmp_equal(info.ssi_pid, program_)) {
          // With `kill $PPID`, a script means the supervisor.
          SignalSupervisor(static_cast<int>(info.ssi_signo));
        }
      }
    }
    report_.is_last = true;
    Report();
  }

 private:
  bool Start() {
    // The supervisor may have been stopped since its decision.
    report_.is_fenced = countdown_.Advance(BootMs()) != Countdown::Step::kWait;
    if (report_.is_fenced) return false;
    const auto child =
        cli::ChildProgram::Start(launch_.command, launch_.variables, launch_.options);
    if (child.ok()) program_ = child->pid();
    child.status().message().copy(report_.start_error.data(), report_.start_error.size() - 1);
    return child.ok();
  }

  // Returns whether anything is left to keep.
  bool Reap() {
    const bool had_ended = report_.has_ended;
    int status = 0;
    pid_t ended = 0;
    while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
      if (ended != program_ || report_.has_ended) continue;
      report_.has_ended = true;
      report_.wait_status = status;
    }
    if (ended < 0) return false;
    if (report_.has_ended != had_ended) Report();
    return true;
  }

  void TakeOrders() {
    if (socket_ < 0) return;
    KeeperOrder order;
    ssize_t size = 0;
    while ((size = recv(socket_, &order, sizeof(order), MSG_DONTWAIT)) > 0) {
      countdown_.Move(order.deadline);
      spares_leftovers_ |= order.spares_leftovers;
      is_killing_ |= order.tree_signal == SIGKILL;
      if (order.program_signal != 0) SignalProgram(order.program_signal);
      if (order.tree_signal != 0) SignalTree(order.tree_signal);
    }
    if (size < 0 && errno == EAGAIN) return;
    socket_ = -1;  // the supervisor has died
    if (launch_.outlives_supervisor) return;
    const std::int64_t end = absl::ToInt64Milliseconds(client::BootTime() + launch_.orphan_timeout);
    countdown_.Move({0, std::min(countdown_.deadline().kill_at, end)});
  }

  void Enforce() {
    const Countdown::Step step = countdown_.Advance(BootMs());
    if (step != Countdown::Step::kWait && !std::exchange(report_.is_fenced, true)) Report();
    is_killing_ |= step == Countdown::Step::kKill;
    if (is_killing_) return SignalTree(SIGKILL);
    if (step == Countdown::Step::kTerminate) return TerminateNow();
    if (signaled_.empty() || !report_.has_ended) return;
    // These were forked while the signal went round, and have since lost their parents.
    for (const pid_t pid : Descendants(signaled_)) {
      Send(pid, SIGTERM);
      signaled_.insert(pid);
    }
  }

  // The orphans of a program that has put itself in the background stand in for it. A request to
  // stop reaches them with the rest of the tree.
  void SignalProgram(int signal) {
    if (!report_.has_ended) return Send(program_, signal);
    if (signal == SIGTERM) return;
    for (const pid_t pid : Children()) Send(pid, signal);
  }

  // Many programs take a second SIGTERM for a demand to quit at once, so a deadline causes none.
  void Send(pid_t pid, int signal) {
    if (signal != SIGTERM || terminated_.insert(pid).second || !is_overdue_) kill(pid, signal);
  }

  void TerminateNow() {
    is_overdue_ = true;
    SignalTree(SIGTERM);
  }

  // A nested wrapper passes a request to stop on by itself, after it has removed its record.
  void SignalTree(int signal) {
    const OwnDescendants all =
        signal == SIGKILL ? OwnDescendants{Descendants(), {}} : DescendantsAboveKeepers();
    for (const pid_t pid : all.keepers) {
      if (is_overdue_) kill(pid, DeadlineSignal());
      signaled_.insert(pid);
    }
    for (const pid_t pid : all.processes) Send(pid, signal);
    signaled_.insert(all.processes.begin(), all.processes.end());
    if (all.processes.empty() && all.keepers.empty() && !report_.has_ended) {
      Send(program_, signal);
    }
  }

  void SignalSupervisor(int signal) const {
    if (socket_ >= 0 && getppid() == supervisor_) kill(supervisor_, signal);
  }

  void Report() const {
    send(socket_, &report_, sizeof(report_), MSG_DONTWAIT | MSG_NOSIGNAL);
    SignalSupervisor(SIGCHLD);
  }

  const Launch& launch_;
  const pid_t supervisor_ = getppid();
  int socket_;
  Countdown countdown_;
  KeeperReport report_;
  pid_t program_ = 0;
  std::set<pid_t> signaled_;
  std::set<pid_t> terminated_;  // these have had SIGTERM
  bool is_overdue_ = false;     // its own deadline or that of an outer keeper has come
  bool is_killing_ = false;
  bool spares_leftovers_ = false;
};

}  // namespace

void BecomeKeeper(const Launch& launch, int socket) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  CloseSupervisorFiles(socket);
  RenameToKeeper();
  Keeper(launch, socket).Run();
  _exit(0);
}

}  // namespace stele::supervisor
