// The process between the supervisor and the program. It adopts all orphans of the program, and
// ends them all in time even if the supervisor is stopped or killed. It exits when they are gone.
#pragma once

#include <array>
#include <cstdint>

#include "absl/time/time.h"
#include "src/base/text/strings.h"
#include "src/command/child_program.h"
#include "src/command/system/deadline.h"

namespace stele::supervisor {

struct Launch {
  text::Strings command;
  text::Strings variables = {};  // NAME=value
  cli::ChildOptions options = {};
  stele::fence::Deadline deadline = {};
  absl::Duration orphan_timeout = {};  // from the supervisor's death to SIGKILL
  bool outlives_supervisor = false;
};

// The supervisor and the keeper exchange these as packets.
struct KeeperOrder {
  stele::fence::Deadline deadline;
  bool spares_leftovers = false;
  int program_signal = 0;
  int tree_signal = 0;
};

struct KeeperReport {
  bool has_ended = false;  // the program itself
  int wait_status = 0;
  bool is_fenced = false;
  bool is_last = false;  // nothing is left to keep
  std::array<char, 512> start_error = {};
};

// Call it in the child of a fork. Each report is followed by SIGCHLD for the parent.
[[noreturn]] void BecomeKeeper(const Launch& launch, int socket);

}  // namespace stele::supervisor
