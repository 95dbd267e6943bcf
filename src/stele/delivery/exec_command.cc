// stele exec.
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/client/boot_time.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/delivery/environment.h"
#include "src/stele/delivery/feed.h"
#include "src/stele/delivery/supervised_program.h"
#include "src/text/printable.h"

namespace stele::delivery {
namespace {

// 0 if there is no such signal.
int SignalNamed(const std::string& name) {
  const std::string upper = absl::AsciiStrToUpper(name);
  for (int signal = 1; signal < NSIG; ++signal) {
    const char* const known = sigabbrev_np(signal);
    if (known != nullptr && absl::StripPrefix(upper, "SIG") == known) return signal;
  }
  return 0;
}

struct ExecOptions {
  text::Words command;
  bool keeps_case = false;
  int signal = 0;  // 0: restart
  absl::Duration stop_timeout = absl::Seconds(10);
};

// Keeps a program running with the newest valid environment.
class Execution {
 public:
  Execution(ExecOptions options, const Wakeups& wakeups)
      : options_(std::move(options)), wakeups_(wakeups) {}

  // Returns when the program has ended, with its exit code.
  absl::Status Run(Feed& feed, const Snapshot& first) {
    const absl::StatusOr<text::Words> variables = VariablesOf(first);
    if (!variables.ok()) {
      return cli::Failure(cli::kExitInvalidInput, std::string(variables.status().message()));
    }
    variables_ = *variables;
    program_ = SupervisedProgram::Start(options_.command, variables_);
    while (program_.ok() && !is_stopping_ && !program_->Poll()) {
      if (const std::optional<Snapshot> snapshot = feed.Take()) {
        Update(*snapshot);
      } else {
        Pass(wakeups_.Wait(absl::InfiniteDuration()));
      }
    }
    if (!program_.ok()) {
      return cli::Failure(cli::kExitError,
                          text::Printable(std::string(program_.status().message())));
    }
    if (!is_stopping_ && !program_->IsGone()) program_->SignalAll(SIGTERM);
    AwaitEnd();
    return program_->Poll().value_or(absl::OkStatus());
  }

 private:
  absl::StatusOr<text::Words> VariablesOf(const Snapshot& snapshot) {
    absl::StatusOr<Environment> environment = EnvironmentOf(snapshot.keys, options_.keeps_case);
    if (!environment.ok()) return environment.status();
    if (std::exchange(left_out_, environment->left_out) != environment->left_out) {
      for (const std::string& name : left_out_) {
        Log(name + " is not taken from the store, because it decides which code runs");
      }
    }
    return std::move(environment->variables);
  }

  void Update(const Snapshot& snapshot) {
    absl::StatusOr<text::Words> variables = VariablesOf(snapshot);
    if (!variables.ok()) {
      return Log(absl::StrCat("keeping the last configuration: ", variables.status().message()));
    }
    if (*variables == variables_) return;
    variables_ = *std::move(variables);
    Log(absl::StrCat("revision ", snapshot.revision, ": ",
                     options_.signal == 0 ? "restarting " : "signaling ", options_.command[0]));
    if (options_.signal != 0) return program_->Signal(options_.signal);
    program_->SignalAll(SIGTERM);
    AwaitEnd();
    if (!is_stopping_) program_ = SupervisedProgram::Start(options_.command, variables_);
  }

  // Gives the program a signal that this process has received.
  void Pass(int signal) {
    if (signal == 0 || signal == SIGCHLD) return;
    if (!IsStopSignal(signal)) return program_->Signal(signal);
    // A terminal sends its signals to the whole foreground group. A program that it is attached to
    // may take Ctrl-C as input, and go on.
    if (signal != SIGTERM && tcgetpgrp(STDIN_FILENO) == getpgrp()) return;
    is_stopping_ = true;
    program_->SignalAll(signal);
  }

  void AwaitEnd() {
    const client::TimeLimit limit(options_.stop_timeout);
    bool is_killed = false;
    while (!program_->IsGone()) {
      if (limit.IsOver() && !std::exchange(is_killed, true)) {
        Log(options_.command[0] + " has not stopped within --stop-timeout; killing it");
        program_->SignalAll(SIGKILL);
      }
      const int signal = wakeups_.Wait(absl::Milliseconds(50));
      Pass(signal);
      is_stopping_ |= IsStopSignal(signal);
    }
  }

  const ExecOptions options_;
  const Wakeups& wakeups_;
  absl::StatusOr<SupervisedProgram> program_;
  text::Words variables_;
  text::Words left_out_;
  bool is_stopping_ = false;
};

class ExecCommand {
 public:
  void Register(cli::FlagSet& flags) {
    feed_.Register(flags);
    flags.Add("keep-case", &options_.keeps_case, "Do not put the names of variables in upper case");
    flags.Add("signal", &signal_,
              "On a change, send this signal, such as HUP, instead of restarting");
    flags.AddDuration("stop-timeout", &options_.stop_timeout,
                      "How long the program may take to stop before it is killed");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (feed_.prefix.empty() || arguments.empty()) {
      return cli::Failure(
          cli::kExitBadArguments,
          "exec takes --prefix PREFIX -- COMMAND; for a container, use `stele fleet exec`");
    }
    if (absl::Status valid = feed_.Check(); !valid.ok()) return valid;
    ExecOptions options = options_;
    options.command = arguments;
    options.signal = SignalNamed(signal_);
    if (!signal_.empty() && options.signal == 0) {
      return cli::Failure(cli::kExitBadArguments, "--signal must be a name such as HUP or USR1");
    }
    const Wakeups wakeups;
    Feed feed(caller, feed_, wakeups);
    const absl::StatusOr<Snapshot> first = feed.Start();
    if (!first.ok()) return first.status();
    return Execution(std::move(options), wakeups).Run(feed, *first);
  }

 private:
  FeedOptions feed_;
  ExecOptions options_;
  std::string signal_;
};

}  // namespace

std::vector<cli::Command> ExecCommands() {
  return {
      {"exec", "--prefix <prefix> -- <command...>", "Runs a program with keys as its environment",
       "  stele exec --prefix /config/shop/ -- ./server     /config/shop/db/host is $DB_HOST\n\n"
       "Restarts the program when a variable changes, and leaves it running while the store is\n"
       "down. Its exit code is passed on.\n",
       PrepareWithWakeups<ExecCommand>}};
}

}  // namespace stele::delivery
