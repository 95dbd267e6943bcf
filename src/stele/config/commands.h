// The commands of `stele` that show, compare, undo and edit configuration.
#pragma once

#include <string>
#include <vector>

#include "src/command/grants.h"
#include "src/command/runner.h"

namespace stelepb {
class Change;
}  // namespace stelepb

namespace stele::values {
struct ViewOptions;
}  // namespace stele::values

namespace stele::history {

// What `apply --wait` waits for. The rollouts themselves are in a later folder.
struct AwaitedRollouts {
  std::string name = {};    // empty: all
  std::string prefix = {};  // only the replicas that read keys under it
  absl::Duration timeout = absl::Minutes(10);
  std::vector<std::string> changed_keys = {};
  std::string undo = {};  // the command that reverses the change
};

struct RolloutWaiter {
  // Fails if the user may not read what `wait` needs. The error also names the missing ones of the
  // caller's own grants.
  absl::Status (*check_access)(const client::Caller&, const AwaitedRollouts&,
                               std::vector<cli::KeyGrant>);
  absl::Status (*wait)(const client::Caller&, const AwaitedRollouts&);
};

std::vector<cli::Command> HistoryCommands();                   // history, diff, revert
std::vector<cli::Command> UndoCommands();                      // undo
std::vector<cli::Command> FileCommands(RolloutWaiter waiter);  // export, apply
std::vector<cli::Command> EditCommands();                      // edit

// As `stele history` prints them.
void PrintChanges(const std::vector<stelepb::Change>& changes, bool is_json, bool shows_diffs,
                  const values::ViewOptions& view);

}  // namespace stele::history
