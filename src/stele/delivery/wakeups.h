// What the main thread of a long-running command waits for: signals, other threads and time.
#pragma once

#include "absl/time/time.h"
#include "src/command/runner.h"

namespace stele::delivery {

class Wakeups {
 public:
  // Call this before any thread starts. It covers TERM, INT, QUIT, HUP, USR1, USR2 and CHLD.
  static void BlockSignals();

  Wakeups();
  Wakeups(const Wakeups&) = delete;
  Wakeups& operator=(const Wakeups&) = delete;
  ~Wakeups();

  // Ends the current or the next Wait. Thread-safe.
  void Notify() const;
  // Returns the signal, or 0 after Notify or the timeout.
  int Wait(absl::Duration timeout) const;

 private:
  int signals_ = -1;
  int notices_ = -1;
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

}  // namespace stele::delivery
