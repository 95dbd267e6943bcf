// A program that is stopped together with the processes that it has started.
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "src/command/child_program.h"
#include "src/text/words.h"

namespace stele::delivery {

// The program leads a process group, unless the standard input is a terminal, which only the
// foreground group may read. This process adopts and reaps all orphans, as process 1 of a container
// must. No method waits.
class SupervisedProgram {
 public:
  static absl::StatusOr<SupervisedProgram> Start(const text::Words& command,
                                                 const text::Words& variables);

  // To the program alone.
  void Signal(int signal) const;
  // To its whole group.
  void SignalAll(int signal) const;

  // How the program has ended, as from ChildProgram::Wait; none while it runs.
  const std::optional<absl::Status>& Poll();
  // Whether the rest of its group has ended too.
  bool IsGone();

 private:
  SupervisedProgram(cli::ChildProgram child, bool has_own_group)
      : child_(child), has_own_group_(has_own_group) {}

  cli::ChildProgram child_;
  bool has_own_group_;
  std::optional<absl::Status> end_;
};

}  // namespace stele::delivery
