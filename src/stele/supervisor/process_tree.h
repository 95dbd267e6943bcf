// A program with all processes that it starts, as the supervisor sees it through the keeper.
#pragma once

#include <sys/types.h>

#include <set>

#include "absl/status/status.h"
#include "src/base/descriptor.h"
#include "src/stele/supervisor/decisions.h"
#include "src/stele/supervisor/keeper.h"

namespace stele::supervisor {

// For the main thread. No method waits, and SIGCHLD announces each change.
class ProcessTree {
 public:
  // An empty command is a program that does nothing, has no deadline, and stops at once.
  explicit ProcessTree(const Launch& launch);

  void Carry(const Orders& orders);
  // Also reaps the orphans that come to this process, as process 1 of a container must.
  TreeFacts Poll();

  // How the program has ended, with the exit code that a shell would give.
  absl::Status Result() const;

 private:
  Descriptor socket_;
  pid_t keeper_ = 0;  // 0: there is none
  bool is_idling_ = false;
  bool is_keeper_killed_ = false;
  std::set<pid_t> unrelated_;  // the descendants that this process had before
  stele::fence::Deadline deadline_;
  KeeperReport report_;
};

// Reaps the main thread's children while there is no tree.
void ReapOrphans();

}  // namespace stele::supervisor
