#include "src/stele/supervisor/process_tree.h"

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>

#include "src/base/text/printable.h"
#include "src/command/exit_status.h"
#include "src/stele/supervisor/descendants.h"

namespace stele::supervisor {
namespace {

// The thread that runs a check waits for it itself.
constexpr int kOwnChildren = WNOHANG | __WNOTHREAD;

}  // namespace

ProcessTree::ProcessTree(const Launch& launch)
    : is_idling_(launch.command.empty()), deadline_(launch.deadline) {
  if (is_idling_) return;
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  if (siginfo_t any = {}; waitid(P_ALL, 0, &any, WEXITED | WNOWAIT | kOwnChildren) == 0) {
    for (const pid_t pid : Descendants()) unrelated_.insert(pid);
  }
  std::array<int, 2> ends = {-1, -1};
  const bool is_paired = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) == 0;
  socket_ = Descriptor(ends[0]);
  const Descriptor other_end(ends[1]);
  const pid_t pid = is_paired ? fork() : -1;
  if (pid == 0) {
    socket_ = Descriptor();
    BecomeKeeper(launch, other_end.get());
  }
  if (pid > 0) {
    keeper_ = pid;
    return;
  }
  const std::string error = "cannot start a process: " + std::generic_category().message(errno);
  error.copy(report_.start_error.data(), report_.start_error.size() - 1);
}

void ProcessTree::Carry(const Orders& orders) {
  const bool signals = orders.program_signal != 0 || orders.tree_signal != 0;
  if (keeper_ == 0) {
    if (orders.is_stopping && std::exchange(is_idling_, false)) raise(SIGCHLD);
    return;
  }
  kill(keeper_, SIGCONT);
  if (!signals && !orders.spares_leftovers && orders.deadline == deadline_) return;
  deadline_ = orders.deadline;
  const KeeperOrder order = {deadline_, orders.spares_leftovers, orders.program_signal,
                             orders.tree_signal};
  send(socket_.get(), &order, sizeof(order), MSG_DONTWAIT | MSG_NOSIGNAL);
}

TreeFacts ProcessTree::Poll() {
  int status = 0;
  for (pid_t ended = 0; (ended = waitpid(-1, &status, kOwnChildren)) > 0;) {
    if (ended != keeper_) continue;
    keeper_ = 0;
    is_keeper_killed_ = status != 0;
  }
  // A keeper that exits with unread orders causes one ECONNRESET, before its last reports.
  for (ssize_t size = 1; size > 0 || (size < 0 && errno == ECONNRESET);) {
    size = recv(socket_.get(), &report_, sizeof(report_), MSG_DONTWAIT);
  }
  TreeState state = report_.has_ended ? TreeState::kLeftovers : TreeState::kRunning;
  if (report_.is_last || keeper_ == 0) state = is_idling_ ? TreeState::kIdle : TreeState::kGone;
  if (is_keeper_killed_) {
    if (!report_.has_ended) report_.wait_status = SIGKILL;
    for (const pid_t pid : Descendants(unrelated_)) {
      kill(pid, SIGKILL);
      state = TreeState::kLeftovers;
    }
  }
  return {.state = state,
          .has_succeeded = report_.has_ended && report_.wait_status == 0,
          .is_fenced = report_.is_fenced,
          .cannot_start = report_.start_error[0] != '\0'};
}

absl::Status ProcessTree::Result() const {
  if (report_.start_error[0] == '\0') return cli::StatusOfEnd(report_.wait_status);
  return cli::Failure(cli::kExitError, text::Printable(report_.start_error.data()));
}

void ReapOrphans() {
  while (waitpid(-1, nullptr, kOwnChildren) > 0) {
  }
}

}  // namespace stele::supervisor
