// Runs a user's program: gathers the facts, asks Decisions, and carries its orders out.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "src/stele/supervisor/claim.h"
#include "src/stele/supervisor/health_monitor.h"
#include "src/stele/supervisor/inner_failures.h"
#include "src/stele/supervisor/process_tree.h"

namespace stele::supervisor {

struct Options {
  Policy policy;
  text::Strings command = {};  // empty: the claim is held until a signal comes
  text::Strings preconditions = {};
  text::Strings program_checks = {};
  CheckTiming timing = {};

  // The flags that all wrappers have.
  void Register(cli::FlagSet& flags);
  absl::Status Validate() const;
};

struct Hooks {
  // Runs before each start, and returns the program's variables. An error ends the supervisor.
  std::function<absl::StatusOr<text::Strings>()> prepare = [] { return text::Strings(); };
  // Runs before each decision, and at least once a second.
  std::function<void()> on_wakeup = [] {};
};

struct Outcome {
  Cause cause = Cause::kCancelled;
  // The claim's failure for kNotAcquired, the check's for kUnhealthy, or else the program's end.
  // Wakeups::failure goes before them all.
  absl::Status status = {};
  bool is_interrupted = false;
};

// For the main thread, after Wakeups::BlockSignals.
class Supervisor {
 public:
  // `claim` is null for the roles that hold nothing.
  Supervisor(Options options, const Wakeups& wakeups, Claim* claim);

  // Returns when the tree is gone and the claim is given up.
  Outcome Run(const Hooks& hooks = {});

  // The rest is for the hooks.
  void Restart();
  void SignalProgram(int signal);
  // A program that has ended counts as failing until a later run is healthy, or until Restart.
  Condition condition();
  // Whether the program is being stopped, or will not be started any more.
  bool is_ending() const { return orders_.is_stopping || decisions_.is_last_run(); }

 private:
  Facts Gather(const Wakeups::Signal& signal);
  absl::Status Start(const Hooks& hooks);
  void Finish(Cause cause);
  void LogChecks();

  const Options options_;
  const Wakeups& wakeups_;
  Claim* const claim_;
  Decisions decisions_;
  Orders orders_;
  std::optional<HealthMonitor> precondition_;
  std::optional<HealthMonitor> program_check_;
  std::optional<ProcessTree> tree_;
  std::optional<InnerFailures> inner_;
  bool wants_restart_ = false;
  bool has_run_ = false;
  std::string crash_;
  std::string complaint_;  // of the checks at present
  absl::Status last_complaint_;
  std::string logged_end_;
  Outcome outcome_;
};

}  // namespace stele::supervisor
