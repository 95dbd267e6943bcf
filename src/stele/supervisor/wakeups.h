// What the main thread of a long-running command waits for: signals, other threads and time.
#pragma once

#include <mutex>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/base/descriptor.h"
#include "src/command/runner.h"

namespace stele::supervisor {

class Wakeups {
 public:
  struct Signal {
    int number = 0;
    bool is_from_kernel = false;  // as those of a terminal are
  };

  // Call one of these before any thread starts. The first covers TERM, INT and CHLD. The second
  // adds those that are passed on to a program: QUIT, HUP, USR1, USR2, ALRM and WINCH.
  static void BlockStopSignals();
  static void BlockSignals();

  Wakeups();

  // Ends the current or the next Wait. Thread-safe.
  void Notify() const;
  // Returns the signal, or 0 after Notify or the timeout.
  int Wait(absl::Duration timeout) const { return Next(timeout).number; }
  Signal Next(absl::Duration timeout) const;
  // Waits out all other wakeups. Returns whether a stop signal has come.
  bool WaitForStop(absl::Duration timeout) const;

  // Ends the command as SIGTERM does, after which it must return `failure()`. Only the first call
  // counts. Both are thread-safe.
  void Fail(const absl::Status& status) const;
  absl::Status failure() const;

 private:
  Descriptor signals_;
  Descriptor notices_;
  mutable std::mutex mutex_;  // for the next member
  mutable absl::Status failure_;
};

// TERM, INT and QUIT.
bool IsStopSignal(int signal);

// cli::Prepare for a command that uses Wakeups. Making the client starts threads.
template <class Runnable>
cli::Runner PrepareWithWakeups(cli::FlagSet& flags) {
  return [run = cli::Prepare<Runnable>(flags)](cli::Session& session,
                                               const cli::Arguments& arguments) {
    Wakeups::BlockSignals();
    return run(session, arguments);
  };
}

}  // namespace stele::supervisor
